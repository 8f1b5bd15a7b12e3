/** Broadcasts to real sockets, against socket.io: their CPU time, their rate, and their delay while a server is killed. */
import { setTimeout as sleep } from "node:timers/promises";
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import { within } from "../../test/support/within.js";
import { PATIENCE_MS } from "../app/remote.js";
import { serverCpuMicros, startServer } from "../app/server.js";
import type { Measure, Reading, Subject } from "../harness/bench.js";
import { cpuMicrosOf } from "../harness/cpu-time.js";
import { quantile } from "../harness/rows.js";
import { installPeers } from "../peers/moleculer.js";
import { startRedis } from "../peers/redis.js";
import { Chat, type ChatSetUp } from "./chat.js";
import { idsIn, IN_FLIGHT, rateOf } from "./load.js";

interface BroadcastLoad {
  readonly rooms: number;
  /** How many broadcasts are sent one at a time in a run. */
  readonly broadcasts: number;
  readonly fullLoadMs: number;
}

export interface ChatLoad extends BroadcastLoad {
  /** How long delays are measured before a kill, and again from the kill on. */
  readonly killMs: number;
  readonly peers: boolean;
}

interface Variant {
  readonly variant: string;
  readonly setUp: ChatSetUp;
  /** The CPU time of the server that carries the messages. */
  readonly carrierMicros: () => number;
}

const FAILOVER_MS = 3_000;
const PACE_MS = 10;

export async function measureBroadcasts(measure: Measure, load: ChatLoad): Promise<void> {
  if (load.peers) await installPeers();
  // The shared server also works for the idle applications.
  await using postgres = await startServer();
  await using nats = await startNatsServer();
  await using redis = load.peers ? await startRedis() : null;
  const ours: ChatSetUp = { product: "rooms", storage: postgres.connectionString };
  const theirs: ChatSetUp = { ...ours, product: "socket.io" };
  const carrierMicros = (): number => serverCpuMicros(postgres);
  await compare(
    measure,
    load,
    { variant: "rooms", setUp: ours, carrierMicros },
    load.peers ? { variant: "socket.io", setUp: theirs, carrierMicros } : null,
  );
  await compare(
    measure,
    load,
    { variant: "rooms on NATS", setUp: { ...ours, broker: nats.url }, carrierMicros: () => cpuMicrosOf(nats.pid) },
    redis && {
      variant: "socket.io on Redis",
      setUp: { ...theirs, broker: `redis://127.0.0.1:${redis.port}` },
      carrierMicros: () => cpuMicrosOf(redis.pid),
    },
  );
}

export async function measureCorking(measure: Measure, storage: string, load: BroadcastLoad): Promise<void> {
  await using nats = await startNatsServer();
  const setUp: ChatSetUp = { product: "rooms", storage, broker: nats.url };
  const plain: Variant = { variant: "plain", setUp, carrierMicros: () => cpuMicrosOf(nats.pid) };
  await compare(measure, load, { ...plain, variant: "corked", setUp: { ...setUp, corks: true } }, plain);
}

async function compare(measure: Measure, load: BroadcastLoad, ours: Variant, theirs: Variant | null): Promise<void> {
  await using ourChat = new Chat();
  await using theirChat = new Chat();
  const subjects = [await warmSubject(ourChat, ours, load)];
  if (theirs !== null) subjects.push(await warmSubject(theirChat, theirs, load));
  await measure(subjects);
}

async function warmSubject(
  chat: Chat,
  { variant, setUp, carrierMicros }: Variant,
  load: BroadcastLoad,
): Promise<Subject> {
  const usedMicros = async (): Promise<number> => 1_000 * (await chat.cpuMs()) + carrierMicros();
  async function run(broadcasts: number): Promise<Reading[]> {
    const beforeMicros = await usedMicros();
    for (let sent = 0; sent < broadcasts; sent++) await within(PATIENCE_MS, "a broadcast", chat.broadcast());
    const micros = (await usedMicros()) - beforeMicros;
    return [
      { case: "broadcast, CPU", unit: "µs", value: micros / broadcasts },
      { case: "broadcasts, rate", unit: "1/s", value: await fullLoad(chat, load) },
    ];
  }
  await chat.start(setUp, load.rooms);
  await run(5 * load.broadcasts);
  return { variant, measure: () => run(load.broadcasts) };
}

function fullLoad(chat: Chat, { fullLoadMs }: BroadcastLoad): Promise<number> {
  const rate = rateOf(idsIn({ from: 0, count: IN_FLIGHT }), fullLoadMs, () => chat.broadcast());
  return within(PATIENCE_MS, "all broadcasts", rate);
}

export async function measureKill(measure: Measure, storage: string, load: ChatLoad): Promise<void> {
  if (load.peers) await installPeers();
  const products: readonly ChatSetUp["product"][] = load.peers ? ["rooms", "socket.io"] : ["rooms"];
  const subjects = products.map((product) => ({
    variant: product,
    measure: () => delaysAroundKill({ product, storage, failoverMs: FAILOVER_MS }, load),
  }));
  await measure(subjects, { isSlow: true });
}

async function delaysAroundKill(setUp: ChatSetUp, load: ChatLoad): Promise<Reading[]> {
  await using chat = new Chat();
  await chat.start(setUp, load.rooms);
  await fullLoad(chat, load);
  chat.ignoreFirstServer();
  await p99DelayMs(chat, load.fullLoadMs); // Compilation would inflate the delay without a kill.
  const calmMs = await p99DelayMs(chat, load.killMs);
  const [killedMs] = await Promise.all([p99DelayMs(chat, load.killMs), chat.killFirstServer()]);
  return [
    { case: "delay without a kill, p99", unit: "ms", value: calmMs },
    { case: "delay during a kill, p99", unit: "ms", value: killedMs },
    { case: "delay during a kill against none", unit: "×", value: killedMs / calmMs },
  ];
}

/** Sends at a steady pace without waiting, so that a pause counts for every broadcast that it delays. */
async function p99DelayMs(chat: Chat, forMs: number): Promise<number> {
  const delays: Promise<number>[] = [];
  const untilMs = performance.now() + forMs;
  while (performance.now() < untilMs) {
    const sentMs = performance.now();
    delays.push(chat.broadcast().then(() => performance.now() - sentMs));
    await sleep(PACE_MS);
  }
  return quantile(await within(PATIENCE_MS, "all broadcasts", Promise.all(delays)), 0.99);
}
