/** What ordinary and direct pools do with the transport's hint that nobody listens, on the simulated network. */
import { describe, expect, it } from "vitest";
import { type CommandError, createClient, createNode, pool, poolAt, type PoolOptions } from "../../src/index.js";
import { SimulatedWorld } from "../../src/testing/index.js";
import { tally } from "./direct/kit.js";

const CALLS = 30;

async function open(options: PoolOptions, ids: readonly string[]) {
  const world = new SimulatedWorld({ seed: 1 });
  const runs: string[] = [];
  const join = (id: string): void => {
    const work = (): string => {
      runs.push(id);
      return id;
    };
    world.process(id, (here) => createNode({ ...here, path: `shop.orders.${id}`, commands: { work } }));
  };
  const shop = world.process("shop", (here) =>
    createNode({ ...here, path: "shop", children: [pool("orders", options)] }),
  );
  for (const id of ids) join(id);
  await world.run(2_000);
  const gateway = world.client("gateway", (here) => createClient({ ...here, root: "shop", name: "gateway" }));
  const call = (key?: string): Promise<string> =>
    gateway
      .call<string>("shop.orders", "work", null, key === undefined ? {} : { key })
      .catch(({ status }: CommandError) => status);

  /** Makes a call every 30 ms without waiting for answers, and counts the answers. */
  async function steadily(hasKeys = true): Promise<Record<string, number>> {
    const answers: string[] = [];
    for (let n = 0; n < CALLS; n++) {
      void call(hasKeys ? `customer-${n}` : undefined).then((answer) => answers.push(answer));
      await world.run(30);
    }
    await world.until(() => answers.length === CALLS, { withinMs: 60_000 });
    return tally(answers);
  }

  function disconnectBriefly(id: string): void {
    world.host(id).disconnect();
    world.clock.setTimeout(() => world.host(id).reconnect(), 400);
  }

  const before = await steadily();
  await world.run(1_000);
  runs.length = 0;
  return { world, shop, runs, before, join, call, steadily, disconnectBriefly };
}

describe.each([{ direct: false }, { direct: true }])("a pool with %o", (options) => {
  it.each([true, false])("loses one call to a killed member (keys: %s)", async (hasKeys) => {
    const { world, steadily } = await open(options, ["a", "b"]);
    world.kill("a");
    expect(await steadily(hasKeys)).toEqual({ b: CALLS - 1, unknown: 1 });
  });

  it("loses the calls of a killed member's keys when the hint is missing", async () => {
    const { world, before, steadily } = await open(options, ["a", "b"]);
    world.network.setFaults({ missedHint: 1 });
    world.kill("a");
    expect(await steadily()).toEqual({ b: before["b"], unknown: before["a"] });
  });

  it.each([{ ids: ["a", "b"] }, { ids: ["a"] }])("loses no call to a member that reconnects (%o)", async ({ ids }) => {
    const { runs, before, steadily, disconnectBriefly } = await open({ ...options, whenEmpty: "refuse" }, ids);
    disconnectBriefly("a");
    expect(await steadily()).toEqual(tally(runs));
    expect(runs).toHaveLength(CALLS);
    expect(await steadily()).toEqual(before);
  });

  it("runs each call once despite false hints", async () => {
    const { world, runs, steadily } = await open(options, ["a", "b"]);
    world.network.setFaults({ falseHint: 0.5 });
    expect(await steadily()).toEqual(tally(runs));
    expect(runs).toHaveLength(CALLS);
  });
});

describe("an unreachable member", () => {
  it("is shown as suspect, and calls wait for the next member", async () => {
    const { world, shop, join, call } = await open({}, ["a"]);
    world.kill("a");
    const lost = call();
    await world.run(30);
    const status = poolAt(shop, "shop.orders").status();
    const waiting = call();
    await world.run(30);
    join("b");
    await world.run(15_000);
    expect((await status).members).toMatchObject([{ id: "a", state: "suspect" }]);
    expect([await lost, await waiting]).toEqual(["unknown", "b"]);
  });

  it("stays the active member of a pool with a standby", async () => {
    const { before, steadily, disconnectBriefly } = await open({ serving: "one" }, ["a", "b"]);
    for (const id of Object.keys(before)) disconnectBriefly(id);
    expect(await steadily()).toEqual(before);
  });
});
