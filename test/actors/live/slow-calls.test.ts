/** Calls that wait for their actor, or for a distant replica, are not taken for a narrow link. */
import { describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import { z } from "zod";
import { actorKind, actors } from "../../../src/actors.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind } from "../../../src/app.js";
import { Cluster, type ClusterOptions, range } from "../cluster/kit.js";

const ACTORS = 100;

async function start(sort: string, options: ClusterOptions = {}) {
  const cluster = new Cluster(options);
  const machine = createMachine({});
  const events = z.object({ type: z.string() }).refine(({ type }) => type !== "slow" || new Promise(() => {}));
  const durable = actorKind("durable", machine, { events });
  const live = liveKind("live", machine, { events });
  const host = await cluster.host("a", [durable]);
  const caller = cluster.node("b");
  await cluster.settle(caller.until("SYNCHRONIZED"));
  const create = (n: number): Promise<unknown> =>
    sort === "live" ? liveActors(host).of(live).start(`${n}`) : actors(host).of(durable).create(`${n}`, {});
  const target = sort === "live" ? liveActors(caller).of(live) : actors(caller).of(durable);
  const send = (n: number, type: string, bytes = 0): Promise<unknown> =>
    target.send(`${n}`, { type, text: "x".repeat(bytes) });
  const msOf = async (calls: Promise<unknown>[]): Promise<number> => {
    const startMs = caller.clock.now();
    return await cluster.settle(Promise.all(calls).then(() => caller.clock.now() - startMs));
  };
  await msOf(range(ACTORS).map(create));
  await msOf(range(ACTORS).map((n) => send(n, "quick")));
  return { world: cluster.world, send, msOf };
}

describe.each(["live", "durable"])("calls to %s actors", (sort) => {
  it.each([
    [16, 0],
    [80, 0],
    [10, 30_000],
  ])("pass %i slow calls of %i bytes", async (count, bytes) => {
    const { world, send, msOf } = await start(sort);
    for (const n of range(count)) send(n, "slow", bytes).catch(() => {});
    await world.run(50);
    expect(await msOf([send(98, "quick")])).toBeLessThan(400);
    expect(await msOf([send(99, "quick")])).toBeLessThan(50);
  });

  it("fill a wide link with a round trip of 300 ms", async () => {
    const { send, msOf } = await start(sort, { network: { minDelayMs: 150, maxDelayMs: 150 } });
    expect(await msOf(range(ACTORS).map((n) => send(n, "quick", 50_000)))).toBeLessThan(2_500);
  });
});
