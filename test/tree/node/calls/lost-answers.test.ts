/** A call is sent again in the next session if its answer was lost. It used to run twice if its outcome had been forgotten. */
import { expect, it } from "vitest";
import { createClient, createNode, type Endpoint } from "../../../../src/index.js";
import { type Here, SimulatedWorld } from "../../../../src/testing/world/simulated-world.js";

const CALLS = [0, 1, 2, 3, 4, 5];

async function setUp(workMs: number) {
  const world = new SimulatedWorld({ seed: 1 });
  const runs: number[] = [];
  const create = (path: string, here: Here) => {
    const work = (n: number): Promise<number> => {
      runs.push(n);
      return new Promise((resolve) => void here.clock.setTimeout(() => resolve(n), workMs));
    };
    return createNode({ ...here, path, outcomesMax: 2, commands: { work }, requests: { work } });
  };
  for (const path of ["shop", "shop.a", "shop.a.x"]) world.process(path, (here) => create(path, here));
  const client = world.client("client", (here) => createClient({ ...here, root: "shop", name: "gateway" }));
  await world.run(500);
  return { world, runs, client };
}

const WAYS: Readonly<Record<string, (caller: Endpoint, n: number) => Promise<unknown>>> = {
  call: (caller, n) => caller.call("shop.a", "work", n),
  request: (caller, n) => caller.request("work", n),
};

it.each(Object.entries(WAYS).flatMap(([way, make]) => [100, 12_000].map((workMs) => ({ way, make, workMs }))))(
  "a $way of $workMs ms runs once although its client was cut off until the root gave it up",
  async ({ make, workMs }) => {
    const { world, runs, client } = await setUp(workMs);
    const answers = Promise.all(CALLS.map((n) => make(client, n)));
    await world.run(50);
    world.host("client").disconnect();
    await world.run(14_000);
    world.host("client").reconnect();
    await world.run(14_000);
    expect(await answers).toEqual(CALLS);
    expect(runs).toEqual(CALLS);
  },
);

it.each(["a", "a.x"])(
  "a command to %s runs once although a new session replaces the one of its answer",
  async (target) => {
    const { world, runs } = await setUp(100);
    const answers = Promise.all(CALLS.map((n) => world.node("shop").command(target, "work", n)));
    await world.run(50);
    world.network.cut([world.host("shop.a").name], [world.host("shop").name]);
    await world.run(100);
    world.node("shop.a").fail("a fault");
    await world.run(2_000);
    world.network.heal();
    await world.run(14_000);
    expect(await answers).toEqual(CALLS);
    expect(runs).toEqual(CALLS);
  },
);
