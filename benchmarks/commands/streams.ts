/**
 * The part `streams`: chunks from one process to another over NATS, by `streamCall`, by Moleculer's streams, and with
 * credit that is written by hand. Each contestant has a producer and a consumer to itself.
 *
 * A _round_ opens its streams at once and reads them to their ends, so its figures include the opening. Moleculer has no
 * back-pressure, so a round has a bounded size, and the server may buffer all of it.
 */
import { join } from "node:path";
import { type NatsServer, startNatsServer } from "../../test/support/servers/nats-server.js";
import { type Remote, remoteOf } from "../app/remote.js";
import type { BenchOptions, Goal, Measure, Reading, Subject } from "../harness/bench.js";
import { forkProgram, together } from "../harness/child-process.js";
import { cpuMicrosOf } from "../harness/cpu-time.js";
import { median, quantile } from "../harness/rows.js";
import { installPeers } from "../peers/moleculer.js";
import type { Measurable } from "../service/measurable.js";
import { PEER } from "./commands-contestants.js";
import type { Order } from "./streams-chunks.js";
import { BY_HAND, STREAM_CALL, STREAMERS } from "./streams-contestants.js";
import type { Consumes, StreamSettings } from "./streams-process.js";

interface Load {
  readonly label: string;
  readonly streams: number;
  readonly chunkBytes: number;
  /** The chunks of each stream in one round. */
  readonly chunks: number;
}

const LOADS: readonly Load[] = [
  { label: "1 stream of 100 B", streams: 1, chunkBytes: 100, chunks: 10_000 },
  { label: "1,000 streams of 100 B", streams: 1_000, chunkBytes: 100, chunks: 100 },
  { label: "1 stream of 64 kB", streams: 1, chunkBytes: 64_000, chunks: 250 },
  { label: "1,000 streams of 64 kB", streams: 1_000, chunkBytes: 64_000, chunks: 2 },
];

/** The pause is long enough for all three processes to become idle. */
const LONE = { chunks: 200, chunkBytes: 100, pauseMs: 2 };
/** Rounds are repeated for at least this long. */
const MEASURED_MS = 500;
const SMOKE_STREAMS_MAX = 10;
/** With the default of 64 MB, the server would disconnect a consumer in the largest round. */
const SERVER_CONFIG = "max_pending: 512MB";

const ROUND_TRIP = "a call's round trip";
const ONE_WAY = "a call's way to its handler";

export const STREAM_BASELINES: Readonly<Record<string, string>> = { [STREAM_CALL]: BY_HAND };

export const STREAM_GOALS: Readonly<Record<string, Goal>> = Object.fromEntries<Goal>([
  ...LOADS.flatMap(({ label }): [string, Goal][] => [
    [`${STREAM_CALL}, ${label}, rate`, { is: ">=", limit: 1, against: PEER }],
    [`${STREAM_CALL}, ${label}, CPU`, { is: "<=", limit: 2, against: BY_HAND }],
  ]),
  [`${STREAM_CALL}, lone delay, p50`, { is: "<=", limit: 1, against: ROUND_TRIP }],
]);

interface Pair extends AsyncDisposable {
  readonly variant: string;
  readonly server: NatsServer;
  readonly producer: Measurable;
  readonly consumer: Consumes;
}

export async function measureStreams(options: BenchOptions, measure: Measure): Promise<void> {
  const variants = variantsOf(options);
  if (variants.includes(PEER)) await installPeers();
  await using server = await startNatsServer({ config: SERVER_CONFIG });
  const pairs = await Promise.all(variants.map((variant) => startPair(server, variant)));
  await using _ = together(...pairs);
  const lone = { ...LONE, chunks: options.operations ?? LONE.chunks };
  await measure([
    ...LOADS.flatMap((load) => pairs.map((pair) => flowSubject(pair, load, options))),
    ...pairs.map(({ variant, consumer }) => ({
      variant,
      measure: async () => delayReadings(variant, await consumer.read(1, lone)),
    })),
    ...pairs.filter(({ variant }) => variant === STREAM_CALL).map((pair) => callSubject(pair, lone)),
  ]);
}

function variantsOf({ peers, profile }: BenchOptions): readonly string[] {
  if (profile !== undefined) return [STREAM_CALL];
  return [...STREAMERS.keys()].filter((variant) => peers || variant !== PEER);
}

async function startPair(server: NatsServer, variant: string): Promise<Pair> {
  const producer = await startProcess<Measurable>({ servers: server.url, variant, role: "producer" });
  const consumer = await startProcess<Consumes>({ servers: server.url, variant, role: "consumer" });
  return { variant, server, producer, consumer, ...together(producer, consumer) };
}

/** A child starts before its parent here. */
function startProcess<Methods>(settings: StreamSettings): Promise<Remote<Methods>> {
  const flags = ["--disable-warning=parent.missing"];
  return remoteOf<Methods>(forkProgram(new URL("streams-process.ts", import.meta.url), settings, flags));
}

/** Each run overwrites the profiles of the run before, so those that remain are of warm code. */
function flowSubject(pair: Pair, load: Load, { length, operations, profile }: BenchOptions): Subject {
  const isSmoke = length === "smoke";
  const streams = isSmoke ? Math.min(load.streams, SMOKE_STREAMS_MAX) : load.streams;
  const sized = { ...load, streams, chunks: operations ?? load.chunks };
  const profiled = profile === undefined ? [] : [pair.producer, pair.consumer];
  const prefix = join(profile ?? "", `${load.streams}x${load.chunkBytes}`);
  const measure = async (): Promise<readonly Reading[]> => {
    await Promise.all(profiled.map((each) => each.startProfile()));
    const readings = await flowReadings(pair, sized, isSmoke ? 0 : MEASURED_MS);
    await Promise.all(profiled.map((each) => each.saveProfile(prefix)));
    return readings;
  };
  return { variant: pair.variant, measure };
}

async function flowReadings(pair: Pair, load: Load, durationMs: number): Promise<readonly Reading[]> {
  const { label, streams, chunks, chunkBytes } = load;
  const before = await cpuMicros(pair);
  const startedAtMs = performance.now();
  let count = 0;
  do {
    await pair.consumer.read(streams, { chunks, chunkBytes, pauseMs: 0 });
    count += streams * chunks;
  } while (performance.now() - startedAtMs < durationMs);
  const seconds = (performance.now() - startedAtMs) / 1_000;
  const after = await cpuMicros(pair);
  return [
    { case: `${label}, rate`, unit: "1/s", value: count / seconds },
    { case: `${label}, CPU`, unit: "µs", value: (after.processes - before.processes) / count },
    { case: `${label}, server's CPU`, unit: "µs", value: (after.server - before.server) / count },
  ];
}

async function cpuMicros({ producer, consumer, server }: Pair): Promise<Record<"processes" | "server", number>> {
  return { processes: (await producer.cpuMicros()) + (await consumer.cpuMicros()), server: cpuMicrosOf(server.pid) };
}

function callSubject({ variant, consumer }: Pair, order: Omit<Order, "stream">): Subject {
  const measure = async (): Promise<readonly Reading[]> => {
    const { oneWayMicros, roundTripMicros } = await consumer.call(order);
    return [...delayReadings(ROUND_TRIP, roundTripMicros), ...delayReadings(ONE_WAY, oneWayMicros)];
  };
  return { variant, measure };
}

function delayReadings(variant: string, delaysMicros: readonly number[]): readonly Reading[] {
  return [
    { variant, case: "lone delay, p50", unit: "µs", value: median(delaysMicros) },
    { variant, case: "lone delay, p99", unit: "µs", value: quantile(delaysMicros, 0.99) },
  ];
}
