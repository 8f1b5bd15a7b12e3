/** What it takes to find all actors again after they have reconnected to another replica, or the root has changed. */
import type { Reading } from "../harness/bench.js";
import { cpuMsOf, Replicas, type Stage } from "./replicas.js";

export interface Move {
  readonly stage: Stage;
  readonly count: number;
  /** Whether every actor is read afterwards, which gives the time until all are found. Otherwise a sample is read. */
  readonly readsAll: boolean;
}

const SAMPLE = 500;
const WARM_UP = 5_000;

export async function measureReconnects({ stage, count, readsAll }: Move): Promise<Reading[]> {
  await using replicas = new Replicas(stage);
  const first = await replicas.start("first");
  const second = await replicas.start("second");
  const range = { from: 0, count };
  // Without a warm-up, compilation would inflate the CPU time of the smaller size, and hide a cost that grows.
  await second.start({ from: 0, count: Math.min(count, WARM_UP) });
  await first.start(range);
  await second.untilAllReplaced();
  await second.untilFound(count - 1, "first");

  const beforeMs = await cpuMsOf([first, second]);
  const startedMs = performance.now();
  await Promise.all([second.start(range), first.untilAllReplaced()]);
  const cpuMs = (await cpuMsOf([first, second])) - beforeMs;
  await first.find({ from: 0, count: readsAll ? count : Math.min(count, SAMPLE) }, "second");
  return readingsOf("reconnects", cpuMs, readsAll ? performance.now() - startedMs : null);
}

/** Each of the two remaining replicas has half of the actors, so it does not matter which becomes the root. */
export async function measureRootChange({ stage, count, readsAll }: Move): Promise<Reading[]> {
  await using replicas = new Replicas(stage);
  const root = await replicas.start("root");
  const [left, right] = await Promise.all([replicas.start("left"), replicas.start("right")]);
  const half = Math.ceil(count / 2);
  await Promise.all([left.start({ from: 0, count: half }), right.start({ from: half, count: half })]);
  await root.untilFound(half - 1, "left");
  await root.untilFound(2 * half - 1, "right");

  const beforeMs = await cpuMsOf([left, right]);
  const startedMs = performance.now();
  await root.stop();
  const total = await left.count(); // waits until the new root has all ids
  const cpuMs = (await cpuMsOf([left, right])) - beforeMs;
  if (total !== 2 * half) throw new Error(`${total} of ${2 * half} actors were counted`);
  const read = readsAll ? half : Math.min(half, SAMPLE);
  await Promise.all([left.find({ from: half, count: read }, "right"), right.find({ from: 0, count: read }, "left")]);
  return readingsOf("root change", cpuMs, readsAll ? performance.now() - startedMs : null);
}

function readingsOf(move: string, cpuMs: number, foundMs: number | null): Reading[] {
  const cpu = { case: `${move}, CPU`, unit: "ms", value: cpuMs };
  return foundMs === null ? [cpu] : [{ case: `${move}, until all are found`, unit: "ms", value: foundMs }, cpu];
}
