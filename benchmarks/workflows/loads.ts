/** Single updates, one very wide run, and very many runs. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Store } from "fractal-tree/services";
import { resultOf, sequential, type Workflows } from "fractal-tree/workflows";
import { Client } from "pg";
import type { Reading } from "../harness/bench.js";
import { heapBytes } from "../harness/heap.js";
import { median, quantile } from "../harness/rows.js";

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}

const stepsOf = (type: string, length: number) =>
  Array.from({ length }, (_, index) => ({ id: `${type}${index}`, type }));

/** Of a run that is in nobody's memory: each loads its 100 steps, decides and commits. */
export async function updates(flows: Workflows, scale: number): Promise<readonly Reading[]> {
  const [steps, times] = [stepsOf("a", 100 * scale), [] as number[]];
  for (const id of [await flows.create(steps), await flows.create(steps)]) {
    for (const step of steps)
      times.push(await timed(() => flows.updateStep(id, step.id, { status: "completed", result: 1 })));
  }
  return percentiles("state update", times);
}

/** The least that such an update takes: to read one row, and to write it. */
export async function bareUpdates(connectionString: string): Promise<readonly Reading[]> {
  const [client, times] = [new Client({ connectionString }), [] as number[]];
  await client.connect();
  await client.query("create table if not exists bare as select 0 as version");
  const update = () =>
    client.query("select * from bare").then(() => client.query("update bare set version = version + 1"));
  while (times.length < 200) times.push(await timed(update));
  await client.end();
  return percentiles("bare select and update", times);
}

/** What the store does for steps in a row, without workflows: a compared put of a run's key for each, 50 in a transaction. */
export async function barePuts(store: Store, scale: number): Promise<Reading> {
  const [value, rounds] = [new Uint8Array(3_000), 100 * scale];
  const lane = async (name: string): Promise<void> => {
    const success = stepsOf(name, 50).map(({ id }) => ({ type: "put", key: id, value }) as const);
    const compare = success.map(({ key }) => ({ key: `turn/${key}`, exists: false }));
    for (let round = 0; round < rounds; round++) await store.transaction({ compare, success });
  };
  const tookMs = await timed(() => Promise.all([lane("left"), lane("right")]));
  return { case: "bare puts of 3 KB", unit: "1/s", value: (100 * rounds * 1_000) / tookMs };
}

function percentiles(name: string, times: readonly number[]): readonly Reading[] {
  return [50, 95].map((percent) => ({
    case: `${name}, p${percent}`,
    unit: "ms",
    value: quantile(times, percent / 100),
  }));
}

const WIDTH = 9_999;

export async function fanOut(flows: Workflows, scale: number): Promise<readonly Reading[]> {
  const width = Math.ceil(WIDTH * scale);
  flows.register("split", () => Array.from({ length: width }, (_, index) => index));
  flows.register("join", ({ input }) => assert.equal((input as unknown[]).length, width));
  const steps = [{ id: "split" }, { id: "a", map: { over: resultOf("split") } }, { id: "join", input: resultOf("a") }];
  const wide = (maxParallel: number) => timed(() => flows.run(steps, { maxParallel }));
  const measure = async (maxParallel: number, label: string): Promise<readonly Reading[]> => {
    const [alone, beside] = [
      await smallRunsDuring(flows, sleep(400 * scale)),
      await smallRunsDuring(flows, wide(maxParallel)),
    ];
    return [
      { case: `1 → 9,999 → 1${label}`, unit: "ms", value: await wide(maxParallel) },
      { case: `other runs' p50 meanwhile${label}`, unit: "×", value: median(beside) / median(alone) },
      { case: `other runs' longest meanwhile${label}`, unit: "ms", value: Math.max(...beside) },
    ];
  };
  return [...(await measure(100, ", maxParallel 100")), ...(await measure(16, ""))];
}

async function smallRunsDuring(flows: Workflows, work: Promise<unknown>): Promise<readonly number[]> {
  const [times, over] = [[] as number[], new AbortController()];
  void work.then(() => over.abort());
  while (!over.signal.aborted) times.push(await timed(() => flows.run(sequential("a", "b", "c"))));
  return times;
}

const CROWD = 1_000;

/** Runs of ten steps, each held in its last one until all are there. */
export async function crowd(flows: Workflows, scale: number): Promise<readonly Reading[]> {
  const size = CROWD * scale;
  const held: (() => void)[] = [];
  flows.register("hold", () => new Promise<void>((resolve) => held.push(resolve)));
  const before = heapBytes();
  const runs = Promise.all(Array.from({ length: size }, () => flows.run(sequential(stepsOf("a", 9), "hold"))));
  while (held.length < size) await sleep(20);
  const bytes = heapBytes() - before;
  const atWork = await flows.list({ status: "running", step: { id: "hold", status: "running" }, limit: 2 * size });
  for (const release of held) release();
  await runs;
  return [
    { case: "runs at work at once", unit: "runs", value: atWork.length },
    { case: "heap per 100 steps", unit: "MB", value: bytes / 1e6 / (size / 10) },
  ];
}
