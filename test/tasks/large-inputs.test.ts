/** Batches of tasks with large inputs follow the link's speed and the size of its messages. */
import { expect, test, vi } from "vitest";
import { createNode } from "../../src/index.js";
import { type RunningTask, tasks } from "../../src/services.js";
import { ENGINES, type Engine, inMemory } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";
import { slowLink } from "../coordination/simulation/slow-link.js";

const TASKS = 200;
const INPUTS = Array.from({ length: TASKS }, (_, place) => `${place} `.padEnd(10_000, "x"));

interface Link {
  readonly engine?: Engine;
  readonly maxPayloadBytes?: number;
  readonly bytesPerMs?: number;
}

/** Creates the tasks behind a link and then runs them there. Returns the sizes of what it sent for each of the two. */
async function runBehind({ engine = inMemory, maxPayloadBytes = 1_048_576, bytesPerMs = 100_000 }: Link) {
  const { world, shop, a, b } = await hostedTree({ engine });
  const process = world.process({ maxPayloadBytes });
  const transport = slowLink(process.transport, process.clock, bytesPerMs);
  const publish = vi.spyOn(transport, "publish");
  const takeSizes = (): number[] => publish.mock.calls.splice(0).map(([, payload]) => payload.length);
  const node = createNode({ path: "shop.c", clock: process.clock, random: world.random, transport });
  await world.settle(node.start());
  const creating = Promise.all(INPUTS.map((input) => tasks(node).create({ type: "job", input })));
  const created = await world.settle(creating, 120_000);
  const creations = takeSizes();
  const inputs: unknown[] = [];
  await world.settle(tasks(node).work({ job: ({ input }: RunningTask) => void inputs.push(input) }, { slots: TASKS }));
  await world.settle(Promise.all(created.map(({ result }) => result)), 120_000);
  const runs = takeSizes();
  expect(inputs).toEqual(INPUTS);
  await world.settle(node.stop());
  await world.end(a, b);
  await world.end(shop);
  return { creations, runs };
}

function sum(sizes: readonly number[]): number {
  return sizes.reduce((total, size) => total + size, 0);
}

test.for(ENGINES)("$name: a fast link carries over 15 inputs of 10 kB in a batch, and each once", async (engine) => {
  const { creations } = await runBehind({ engine });
  expect(Math.max(...creations)).toBeGreaterThan(150_000);
  expect(sum(creations)).toBeLessThan(TASKS * 10_500);
});

test("a worker reads its inputs in batches", async () => {
  const { runs } = await runBehind({});
  expect(sum(runs)).toBeLessThan(TASKS * 125);
});

test("batches stay small on a slow link, so that renewals do not wait behind them", async () => {
  const { creations } = await runBehind({ bytesPerMs: 100 });
  expect(Math.max(...creations)).toBeLessThan(75_000);
});

test.for([16_384, 65_536])("batches take about half of a message of %i bytes", async (maxPayloadBytes) => {
  const { creations } = await runBehind({ maxPayloadBytes });
  expect(Math.max(...creations)).toBeLessThan(maxPayloadBytes / 2 + 10_500);
});
