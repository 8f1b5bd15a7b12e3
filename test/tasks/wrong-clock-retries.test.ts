/** Retries when the root's wall clock is wrong for a while. */
import { expect, test } from "vitest";
import { memoryLog } from "../../src/index.js";
import { hosting, tasks } from "../../src/services.js";
import { World } from "../tree/node/kit.js";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

async function queueWithClock() {
  const world = new World();
  const process = world.process();
  const error = { ms: 0 };
  const clock = Object.create(process.clock, { wallNow: { value: () => world.clock.wallNow() + error.ms } });
  const log = memoryLog({ clock: world.clock });
  const root = world.node({ path: "shop", process, clock, ...hosting(log, { leaseMs: HOUR }) });
  await world.settle(root.start());
  const queue = tasks(root);
  const zeroMs = world.clock.wallNow();
  const minutes: number[] = [];
  const job = (): void => void minutes.push(Math.floor((world.clock.wallNow() - zeroMs) / MINUTE));
  return { world, queue, error, zeroMs, minutes, work: () => world.settle(queue.work({ job })) };
}

test.for([
  [{}, 0],
  [{ delayMs: 2.5 * MINUTE }, 2],
  [{ debounce: { key: "page", delayMs: 2.5 * MINUTE } }, 2],
] as const)("a retry of a task with %j does not wait for a clock that was ahead", async ([options, minute]) => {
  const { world, queue, error, minutes, work } = await queueWithClock();
  error.ms = 9 * HOUR;
  const { id } = await world.settle(queue.create({ type: "job", ...options }));
  await world.settle(queue.cancel(id));
  error.ms = 0;
  await work();
  await world.settle(queue.redrive(id));
  await world.run(3 * MINUTE);
  expect(minutes).toEqual([minute]);
});

test.for([3 * MINUTE, -3 * MINUTE])("a retried task keeps its runAt if the clock was off by %i ms", async (ms) => {
  const { world, queue, error, zeroMs, minutes, work } = await queueWithClock();
  await work();
  const { id } = await world.settle(queue.create({ type: "job", runAt: zeroMs + 4.5 * MINUTE }));
  await world.settle(queue.cancel(id));
  error.ms = ms;
  await world.settle(queue.redrive(id));
  error.ms = 0;
  await world.run(8 * MINUTE);
  expect(minutes).toEqual([4]);
});
