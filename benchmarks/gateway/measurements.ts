/** The four measurements. Each takes servers that run already. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "pg";
import { sharedNowMs } from "../../test/chaos/records.js";
import type { Reading } from "../harness/bench.js";
import { median } from "../harness/rows.js";
import type { Bare } from "./bare.js";
import { type Chunk, MARK } from "./chunks.js";
import { eventsOf, Readers } from "./readers.js";
import type { Replica, Way } from "./replica.js";

/** `host` produces the chunks, and `edge` serves the readers. */
export interface Pair<Server = Bare> {
  readonly host: Server;
  readonly edge: Server;
}

const CONVERSATION_BYTES = 47_000;
/** A model's pace. With less, tokens that arrive during a commit would share the next one. */
const TOKEN_MS = 20;

async function createChat(host: Bare, bytes: number): Promise<string> {
  const id = randomUUID();
  await host.create([id], bytes);
  return id;
}

async function numberFrom(database: Client, query: string): Promise<number> {
  return Number((await database.query<{ n: string }>(query)).rows[0]?.n);
}

export async function measureAnswer(
  { host, edge }: Pair<Replica>,
  database: Client,
  way: Way,
  tokens: number,
): Promise<readonly Reading[]> {
  const walBytes = (): Promise<number> => numberFrom(database, "select pg_current_wal_insert_lsn() - '0/0' as n");
  const id = await createChat(host, CONVERSATION_BYTES);
  using readers = new Readers();
  await readers.open(await edge.url(), [id]);
  const parse = eventsOf();
  let bytes = 0;
  let view: { readonly value: string; readonly revision: number } | undefined;
  const before = await walBytes();
  const answered = readers.until((text) => {
    bytes += text.length;
    for (const data of parse(text)) view = (JSON.parse(data) as { view?: typeof view }).view ?? view;
    return view?.value === "answered";
  });
  await Promise.all([answered, edge.ask(id, { count: tokens, pauseMs: TOKEN_MS }, way)]);
  return [
    { case: "one answer, commits", unit: "commits", value: (view?.revision ?? Number.NaN) - 1 },
    { case: "one answer, WAL", unit: "kB", value: ((await walBytes()) - before) / 1_000 },
    { case: "one answer, bytes to the browser", unit: "kB", value: bytes / 1_000 },
  ];
}

export async function measureBroadcast(server: Bare, readerCount: number, count: number): Promise<readonly Reading[]> {
  const id = await createChat(server, 0);
  using readers = new Readers();
  await readers.open(await server.url(), Array<string>(readerCount).fill(id));
  let delivered = 0;
  const startedMs = performance.now();
  const read = readers.until((text) => {
    for (let at = text.indexOf(MARK); at >= 0; at = text.indexOf(MARK, at + 1)) delivered++;
    return delivered === readerCount * count;
  });
  await Promise.all([read, server.ask(id, { count, pauseMs: 0 })]);
  return [{ case: "broadcast", unit: "chunks/s", value: (delivered * 1_000) / (performance.now() - startedMs) }];
}

export async function measureRelay(
  { host, edge }: Pair,
  transport: string,
  count: number,
  pauseMs = TOKEN_MS,
): Promise<readonly Reading[]> {
  const id = await createChat(host, 0);
  using readers = new Readers();
  await readers.open(await edge.url(), [id]);
  const parse = eventsOf();
  const delaysMs: number[] = [];
  const read = readers.until((text) => {
    const nowMs = sharedNowMs();
    for (const data of parse(text)) {
      const { chunk } = JSON.parse(data) as { chunk?: Chunk };
      if (chunk !== undefined) delaysMs.push(nowMs - chunk.atMs);
    }
    return delaysMs.length === count;
  });
  await Promise.all([read, host.ask(id, { count, pauseMs })]);
  return [{ case: `relay through ${transport}, p50`, unit: "ms", value: median(delaysMs) }];
}

export interface IdleTimes {
  readonly settleMs: number;
  readonly windowMs: number;
}

export async function measureStatements(database: Client, { settleMs, windowMs }: IdleTimes): Promise<Reading> {
  await sleep(settleMs);
  await database.query("select pg_stat_statements_reset()");
  const startedMs = performance.now();
  await sleep(windowMs);
  const calls = await numberFrom(database, "select coalesce(sum(calls), 0) as n from pg_stat_statements");
  return { case: "idle, statements", unit: "1/s", value: (calls * 1_000) / (performance.now() - startedMs) };
}

/** Each connection watches one of the actors `ids`. */
export async function measureIdle(
  { host, edge }: Pair<Replica>,
  database: Client,
  ids: readonly string[],
  times: IdleTimes,
): Promise<readonly Reading[]> {
  const [hostBefore, edgeBefore] = [await host.heapBytes(), await edge.heapBytes()];
  using readers = new Readers();
  await readers.open(await edge.url(), ids);
  const statements = await measureStatements(database, times);
  const [hostBytes, edgeBytes] = [(await host.heapBytes()) - hostBefore, (await edge.heapBytes()) - edgeBefore];
  if (readers.ended > 0) throw new Error(`${readers.ended} idle connections have ended`);
  return [
    { case: "idle, heap per connection", unit: "kB", value: edgeBytes / ids.length / 1_000 },
    { case: "idle, the host's heap per connection", unit: "kB", value: hostBytes / ids.length / 1_000 },
    statements,
  ];
}
