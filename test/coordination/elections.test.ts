/** Elections among nodes of a tree, in virtual time. */
import { expect, test, vi } from "vitest";
import type { Node } from "../../src/index.js";
import { elections } from "../../src/services.js";
import { clientOf } from "../../src/coordination/client/client.js";
import { World } from "../tree/node/kit.js";
import { ENGINES } from "./engines.js";
import { hostedTree } from "./kit.js";

test.for(ENGINES)(
  "$name: one node leads at a time, the greatest priority next, an heir before it; who watches hears each change",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const seen: (string | null)[] = [];
    const watching = elections(shop).watch("reports");
    const watch = async (): Promise<void> => {
      for await (const leader of watching) seen.push(leader?.candidate ?? null);
    };
    const watched = watch();
    const stand = (node: Node, id: string, priority = 0) => elections(node).elect("reports", { id, priority });
    const first = stand(a, "first");
    const { value: leads } = await world.settle(first.next());
    expect(await world.failure(stand(a, "first").next())).toMatchObject({ reason: "ALREADY_STANDING" });
    expect(leads?.signal.aborted).toBe(false);
    const low = stand(b, "low");
    const high = stand(a, "high", 5);
    const heir = stand(b, "heir", 1);
    const turns = { low: low.next(), high: high.next(), heir: heir.next() };
    await world.run(1_000);
    const { candidates } = await world.settle(elections(b).describe("reports"));
    expect(candidates.map(({ candidate }) => candidate).toSorted()).toEqual(["first", "heir", "high", "low"]);
    await world.settle(leads?.resign({ to: "heir" }) ?? Promise.resolve());
    expect(leads?.signal.aborted).toBe(true);
    const second = (await world.settle(turns.heir)).value;
    await world.settle(close(heir));
    const third = (await world.settle(turns.high)).value;
    await world.settle(close(high));
    const fourth = (await world.settle(turns.low)).value;
    const tokens = [leads, second, third, fourth].map((each) => each?.token ?? 0);
    expect(tokens).toEqual([...new Set(tokens)].toSorted((one, other) => one - other));
    await world.settle(close(low));
    await world.run(100);
    expect(seen).toEqual([null, "first", "heir", "high", "low", null]);
    await world.settle(close(watching));
    await world.settle(watched);
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: who is silent for longer than its lease leads no more, knows it, and another one leads",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const former = (await world.settle(elections(a).elect("reports").next())).value;
    const next = elections(b).elect("reports").next();
    await world.run(100);
    world.processOf(a).stop();
    const later = (await world.settle(next)).value;
    world.processOf(a).continue();
    await world.run(10);
    expect([former?.signal.aborted, later?.signal.aborted]).toEqual([true, false]);
    expect(later?.token).toBeGreaterThan(former?.token ?? 0);
    await world.settle(later?.resign() ?? Promise.resolve());
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)("$name: a loop ends with its node, which waits for its body", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  const told: string[] = [];
  const lead = async (): Promise<void> => {
    for await (const { signal } of elections(a).elect("reports")) {
      told.push("leads");
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      await new Promise<void>((resolve) => void world.clock.setTimeout(resolve, 100));
      told.push("done");
    }
    told.push("ended");
  };
  const loop = lead();
  await world.until(() => told.length > 0);
  const next = elections(b).elect("reports").next();
  await world.settle(a.stop());
  await world.settle(loop);
  expect(told).toEqual(["leads", "done", "ended"]);
  await world.settle((await world.settle(next)).value?.resign() ?? Promise.resolve());
  await world.end(b);
  await world.end(shop);
});

// Both ended the watch as if its node had ended.
test("a watch outlives a lease that is lost while it begins, and throws where there is no host", async () => {
  const { world, a } = await hostedTree();
  await world.settle(elections(a).watch("opens the lease").next());
  world.processOf(a).passes = () => false;
  const first = elections(a).watch("reports").next();
  await world.run(12_000);
  world.processOf(a).passes = () => true;
  expect(await world.settle(first)).toEqual({ done: false, value: null });
  const bare = new World();
  const shop = bare.node({ path: "shop" });
  await bare.up(shop);
  expect(await bare.failure(elections(shop).watch("reports").next())).toMatchObject({ code: "NOT_HOSTED" });
});

// It took the late notice for that of its new candidacy, and led beside the real leader.
test("who won, gave up before it heard of that, and stands again does not lead by the old notice", async () => {
  const { world, shop, a, b } = await hostedTree();
  const first = (await world.settle(elections(b).elect("reports").next())).value;
  const impatience = new AbortController();
  const givenUp = elections(a).elect("reports", { signal: impatience.signal }).next();
  await world.run(100);
  const telling = vi.spyOn(clientOf(a), "told").mockReturnValue(false);
  await world.settle(first?.resign() ?? Promise.resolve());
  impatience.abort();
  await world.settle(givenUp);
  const second = (await world.settle(elections(shop).elect("reports").next())).value;
  const again = elections(a).elect("reports").next();
  telling.mockRestore();
  await world.run(2_000);
  await world.settle(second?.resign() ?? Promise.resolve());
  expect((await world.settle(again)).value?.token).toBeGreaterThan(second?.token ?? Infinity);
});

test("a candidacy whose signal aborts while its lease is opened never leads", async () => {
  const { world, a } = await hostedTree();
  const impatience = new AbortController();
  const next = elections(a).elect("reports", { signal: impatience.signal }).next();
  impatience.abort();
  expect(await world.settle(next)).toEqual({ done: true, value: undefined });
});

async function close(iterator: AsyncIterator<unknown>): Promise<void> {
  await iterator.return?.();
}
