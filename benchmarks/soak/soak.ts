/**
 * A third of what two processes can exchange at most, over NATS, for long: whether memory and latency stay as they were, and
 * nothing is lost. The time is cut into slices, after one that warms up; each ends with a line of what was seen, and
 * with plain requests between the same processes, one at a time: what they take longer is the host's.
 *
 * The heap is read only before and after the timed slices: see `collections.ts`.
 */
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import { forkRemote } from "../app/remote.js";
import type { Bench, BenchOptions, Length, Measure, Reading } from "../harness/bench.js";
import { closing } from "../harness/child-process.js";
import { collectHeaps, measureBursts, toHeapReadings } from "./collections.js";
import type { SoakWorker } from "./soak-worker.js";
import { Load, type LoadOptions, PLAIN_SUBJECT, type Tally } from "./steady-load.js";
import { median, quantile } from "../harness/rows.js";
import { PATIENCE_MS } from "../../test/support/patience.js";

interface Plan {
  readonly minutes: number;
  readonly sliceCount: number;
  readonly warmUpSeconds: number;
  /** A host's speed wavers: what it does for a few seconds is no rate that it can keep up. */
  readonly peakSeconds: number;
  readonly requestSeconds: number;
  readonly burstCalls: number;
}

const PLANS: Readonly<Record<Length, Plan>> = {
  smoke: { minutes: 0.001, sliceCount: 2, warmUpSeconds: 0, peakSeconds: 0, requestSeconds: 0, burstCalls: 100 },
  short: { minutes: 0.6, sliceCount: 9, warmUpSeconds: 3, peakSeconds: 6, requestSeconds: 0.5, burstCalls: 30_000 },
  long: { minutes: 30, sliceCount: 30, warmUpSeconds: 5, peakSeconds: 60, requestSeconds: 2, burstCalls: 30_000 },
};

/** The greatest rate is sought with so many commands in flight. */
const CALLERS = 1_024;
/** A call in a queue of `QUEUE_MAX` costs over twice as much. So at half of the peak rate, a backlog could not drain. */
const SHARE = 1 / 3;
/** Latencies of one slice that are kept, chosen at random. */
const SAMPLES_MAX = 1 << 16;
/** Of the worker, which grants as much credit: half a second of 262,144 a second. A host that stands still is no overload. */
const QUEUE_MAX = 131_072;
/** Handlers that answer at once. */
const WORK = { concurrency: 256, queueMax: QUEUE_MAX };

const REQUEST = "request()";

/** A slice with a higher p50 has fallen behind its load, and has not caught up. */
const P50_MAX_MS = 100;
const SLOW_SLICES = `slices with a p50 above ${P50_MAX_MS} ms`;

const trend = (of: string): string => `${of}, last third of first`;

export const soak: Bench = {
  name: "soak",
  question: "Do memory and latency stay flat for long at a third of the peak rate, and is nothing lost?",
  runs: 1,
  warmUps: 0,
  baseline: null,
  notes: [
    "Queues hold about a second of the load: a host that stands still for a moment is no overload.",
    "Plain requests between the same processes, one at a time after each slice, are the floor of latency: what they take longer in the last third is the host's.",
    "Thirds are compared by the medians of their slices; one slice before them warms up.",
    "The heap is read after forced collections, before that warm-up and after the last slice. None is forced in between.",
    "A burst has 30,000 calls, with 1,024 in flight. Its CPU time is that of the caller and the worker, without the collections themselves.",
  ],
  stage,
};

/** What was seen in one slice of the time. */
interface Slice {
  readonly tally: Tally;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly request: { readonly p50Ms: number; readonly p99Ms: number };
}

async function stage({ length, minutes }: BenchOptions, measure: Measure): Promise<void> {
  const plan = { ...PLANS[length], ...(minutes !== null && { minutes }) };
  await measure([{ variant: "", measure: () => measureSoak(plan) }]);
}

async function measureSoak(plan: Plan): Promise<readonly Reading[]> {
  await using server = await startNatsServer();
  const servers = server.url;
  await using transport = closing(await connectNats({ servers, tree: "bench" }));
  await using plain = closing(await connect({ servers }));
  await using node = createNode({ path: "bench", transport, children: [{ id: "worker" }], initTimeoutMs: PATIENCE_MS });
  await node.start();
  await using worker = await forkRemote<SoakWorker>(new URL("soak-worker.ts", import.meta.url), { servers, ...WORK });
  await node.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  const load = new Load(node, "worker");
  const warmUp = (): Promise<number> => load.capacity(CALLERS, plan.warmUpSeconds);
  await warmUp();
  const peak = await load.capacity(CALLERS, plan.peakSeconds);
  const steady = { rate: peak * SHARE, seconds: (60 * plan.minutes) / plan.sliceCount };
  const runSlice = async (label: string): Promise<Slice> => {
    const underLoad = await measureSlice(load, steady);
    const slice = { ...underLoad, request: await measureRequests(plain, plan.requestSeconds) };
    tell(label, slice);
    return slice;
  };

  // Both readings of the heap follow a slice, so that the same buffers are filled.
  await runSlice("before reading the heap");
  const heapsBefore = await collectHeaps(worker);
  await warmUp();
  await runSlice("warming up");
  const slices: Slice[] = [];
  for (let place = 1; place <= plan.sliceCount; place++) slices.push(await runSlice(`${place} of ${plan.sliceCount}`));
  const heapsAfter = await collectHeaps(worker);
  const bursts = await measureBursts(worker, {
    calls: plan.burstCalls,
    warmUp,
    send: (calls) => load.burst(CALLERS, calls),
  });
  return [
    { case: "peak rate", unit: "1/s", value: peak },
    ...toCounts(slices, await worker.repeated()),
    ...toSlowest(slices),
    ...toTrends(slices),
    ...toHeapReadings(heapsBefore, heapsAfter),
    ...bursts,
  ];
}

async function measureSlice(load: Load, options: LoadOptions): Promise<Omit<Slice, "request">> {
  const latencies = new Samples();
  const tally = await load.offer({ ...options, onCompleted: (durationMs) => latencies.add(durationMs) });
  return { tally, p50Ms: latencies.at(0.5), p99Ms: latencies.at(0.99) };
}

async function measureRequests(plain: NatsConnection, seconds: number): Promise<Slice["request"]> {
  const latencies = new Samples();
  let nowMs = performance.now();
  const untilMs = nowMs + seconds * 1_000;
  do {
    await plain.request(PLAIN_SUBJECT, undefined, { timeout: PATIENCE_MS });
    const calledAtMs = nowMs;
    nowMs = performance.now();
    latencies.add(nowMs - calledAtMs);
  } while (nowMs < untilMs);
  return { p50Ms: latencies.at(0.5), p99Ms: latencies.at(0.99) };
}

/** A number of values drawn from any number of them. */
class Samples {
  readonly #values = new Float64Array(SAMPLES_MAX);
  #added = 0;

  add(value: number): void {
    const place = this.#added++;
    if (place < SAMPLES_MAX) this.#values[place] = value;
    else if (Math.random() * this.#added < SAMPLES_MAX) this.#values[Math.floor(Math.random() * SAMPLES_MAX)] = value;
  }

  at(q: number): number {
    return quantile(this.#values.subarray(0, this.#added), q);
  }
}

function tell(label: string, { tally, p50Ms, p99Ms, request }: Slice): void {
  const latency = `p50 ${p50Ms.toFixed(2)} ms, p99 ${p99Ms.toFixed(2)} ms, ${REQUEST} ${request.p50Ms.toFixed(3)} ms`;
  const counts = `${(tally.completedMeanwhile / tally.seconds).toFixed(0)}/s, ${lostIn(tally)} lost, ${tally.shed} refused`;
  console.error(`soak: ${label}: ${latency}, ${counts}`);
}

function lostIn({ offered, completed, shed }: Tally): number {
  return offered - completed - shed;
}

function toCounts(slices: readonly Slice[], repeated: number): readonly Reading[] {
  const sum = (of: (tally: Tally) => number): number => slices.reduce((total, { tally }) => total + of(tally), 0);
  const rate = sum(({ completedMeanwhile }) => completedMeanwhile) / sum(({ seconds }) => seconds);
  return [
    { case: "rate", unit: "1/s", value: rate },
    { case: "commands", unit: "", value: sum(({ offered }) => offered) },
    { case: "lost commands", unit: "", value: sum(lostIn) },
    { case: "refused commands", unit: "", value: sum(({ shed }) => shed) },
    { case: "commands run more than once", unit: "", value: repeated },
  ];
}

function toSlowest(slices: readonly Slice[]): readonly Reading[] {
  const p50sMs = slices.map(({ p50Ms }) => p50Ms);
  return [
    { case: "highest p50 of any slice", unit: "ms", value: Math.max(...p50sMs) },
    { case: SLOW_SLICES, unit: "", value: p50sMs.filter((p50Ms) => p50Ms > P50_MAX_MS).length },
  ];
}

const TRENDS: readonly { readonly name: string; readonly unit: string; readonly of: (slice: Slice) => number }[] = [
  { name: "p50", unit: "ms", of: ({ p50Ms }) => p50Ms },
  { name: "p99", unit: "ms", of: ({ p99Ms }) => p99Ms },
  { name: `${REQUEST}, p50`, unit: "ms", of: ({ request }) => request.p50Ms },
  { name: `${REQUEST}, p99`, unit: "ms", of: ({ request }) => request.p99Ms },
];

function toTrends(slices: readonly Slice[]): readonly Reading[] {
  const third = Math.ceil(slices.length / 3);
  return TRENDS.flatMap(({ name, unit, of }) => {
    const values = slices.map(of);
    const [first, last] = [median(values.slice(0, third)), median(values.slice(-third))];
    return [
      { case: name, unit, value: median(values) },
      { case: `${name}, slope`, unit: `${unit} a slice`, value: slope(values) },
      { case: trend(name), unit: "×", value: last / first },
    ];
  });
}

/** Of the line through the values, at equal distances, with the least squares. */
function slope(values: readonly number[]): number {
  const middle = (values.length - 1) / 2;
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
  let [covariance, variance] = [0, 0];
  for (const [place, value] of values.entries()) {
    covariance += (place - middle) * (value - mean);
    variance += (place - middle) ** 2;
  }
  return covariance / variance;
}
