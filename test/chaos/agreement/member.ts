/**
 * One process of a run: a candidate for the root, and a node below it whose users count under locks, in a file and in PostgreSQL, and
 * write into the store. Everything that it was told it writes down at once.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, elect, type Log, memoryLog, type Node, type Transport } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { raftLog } from "fractal-tree/raft";
import {
  guardTransaction,
  type HeldLock,
  hosting,
  locks,
  readGuarded,
  stores,
  tasks,
  type TaskWorker,
  writeGuarded,
} from "fractal-tree/services";
import { Client } from "pg";
import type { KeyOperation } from "../../simulation/linearizability/models.js";
import { ProcessJournal } from "../process-journal.js";
import { sharedNowMs } from "../records.js";
import type { AgreementEvent, Counter } from "./records.js";
import { isDefaultLogLine } from "../../../src/base/logging/process-warnings.js";

export interface MemberSettings {
  /** In memory, the first process is the root. */
  readonly engine: "jetstream" | "raft" | "memory";
  /** Of all processes. */
  readonly places: readonly string[];
  /** Unlike that of any other process of the run. */
  readonly id: string;
  /** Below the root. */
  readonly place: string;
  readonly servers: readonly string[];
  /** Where the journals are, and the file. */
  readonly folder: string;
  /** Of PostgreSQL's socket. */
  readonly database: string;
}

/** Short, so that much is lost and taken over in a minute. */
const LEASE_MS = 8_000;
const PAUSE_MAX_MS = 100;

/** PostgreSQL has ended the session. */
const IDLE_IN_TRANSACTION = "25P03";

/** What may become of an operation while there are faults. */
const EXPECTED: ReadonlySet<unknown> = new Set([
  "LEASE_LOST",
  "WAIT_TIMED_OUT",
  "STALE_TOKEN",
  "TASK_REVOKED",
  IDLE_IN_TRANSACTION,
]);

const ROOT_ENDS: ReadonlySet<unknown> = new Set(["LEASE_LOST", "NODE_ENDED", "NOT_HOSTED"]);

process.on("disconnect", () => process.exit());

const settings = JSON.parse(process.argv[2] ?? "") as MemberSettings;
const journal = new ProcessJournal<AgreementEvent>(settings.folder, settings.id);
const ended = new AbortController();
/** The root that this process runs, if it leads. */
let root: Node | null = null;
process.on("message", (message) => (message === "deploy" ? void root?.stop() : ended.abort()));

function logOver(transport: Transport): Log {
  const { engine, place: member, places: members, folder } = settings;
  if (engine !== "raft") return engine === "memory" ? memoryLog() : jetStreamLog(transport, { replicas: 3 });
  // Often enough for kills to meet snapshots and checkpoints. Times without a leader are no failure.
  const sizes = { snapshotEvery: 100, entriesMax: 300, checkpointBytes: 100_000 };
  const dir = `${folder}/${member}`;
  return raftLog({ cluster: "chaos", member, members, transport, dir, ...sizes, onWarning: () => {} });
}

async function lead(): Promise<void> {
  const { servers, id, engine, place, places } = settings;
  if (engine === "memory" && place !== places[0]) return;
  const transport = await connectNats({ servers, tree: "agreement", name: `${id}-root` });
  const log = logOver(transport);
  for await (const term of elect("shop", { log, id })) {
    journal.write({ type: "leads", term: term.number });
    await using shop = createNode({
      path: "shop",
      transport,
      ...hosting(term, { leaseMs: LEASE_MS, tasks: { interruptionsMax: 1_000_000 } }),
    });
    shop.on("node.fenced", () => {});
    await shop.start();
    root = shop;
    void holdAsRoot(shop).catch((error: unknown) => {
      if (!ROOT_ENDS.has((error as { readonly code?: unknown }).code))
        journal.write({ type: "failed", what: String(error) });
    });
    journal.write({ type: "ended", why: await shop.ended });
  }
}

/** Every root takes the same lock, and keeps it for as long as it can. */
async function holdAsRoot(shop: Node): Promise<void> {
  await using held = await locks(shop).acquire("root");
  while (!held.signal.aborted) {
    const sinceMs = sharedNowMs();
    if (held.isHeld) journal.write({ type: "holding", token: held.token, sinceMs });
    await sleep(PAUSE_MAX_MS);
  }
}

/** Again and again until the end; what is not expected is written down. */
async function repeat(act: () => Promise<void>): Promise<void> {
  while (!ended.signal.aborted) {
    try {
      await act();
    } catch (error) {
      const { code } = error as { readonly code?: unknown };
      if (!EXPECTED.has(code)) journal.write({ type: "failed", what: (error as Error).stack ?? String(error) });
    }
    await sleep(Math.random() * PAUSE_MAX_MS);
  }
}

async function underLock(node: Node, counter: Counter, add: (held: HeldLock) => Promise<void>): Promise<void> {
  const calledMs = sharedNowMs();
  const held = await locks(node).acquire(counter, { timeoutMs: 60_000 });
  const { token } = held;
  journal.write({ type: "granted", counter, token, calledMs });
  try {
    await add(held);
  } catch (error) {
    const isRefused = (error as { readonly code?: unknown }).code === "STALE_TOKEN";
    if (isRefused) journal.write({ type: "refused", counter, token });
    throw error;
  } finally {
    const wasHeld = held.isHeld;
    if (wasHeld) journal.write({ type: "releasing", counter, token });
    await held.release();
    journal.write({ type: "released", counter, token, isCertain: wasHeld && !held.signal.aborted });
  }
}

/** All want one task that never ends. */
async function underClaim(node: Node, worker: TaskWorker): Promise<void> {
  const [counter, calledMs] = ["claim", sharedNowMs()] as const;
  const { id } = await tasks(node).create({ type: "baton", id: "baton" });
  const task = await worker.claim(id);
  if (task === null) return;
  const { token, signal } = task;
  journal.write({ type: "granted", counter, token, calledMs });
  try {
    await addToFile(task, counter);
  } finally {
    const wasHeld = !signal.aborted;
    if (wasHeld) journal.write({ type: "releasing", counter, token });
    await task.release();
    // A process that has stood still may not have noticed yet that its lease is over.
    journal.write({ type: "released", counter, token, isCertain: wasHeld && sharedNowMs() - calledMs < LEASE_MS / 4 });
  }
}

async function addToFile({ token }: Pick<HeldLock, "token">, counter: Counter = "file"): Promise<void> {
  const path = `${settings.folder}/${counter}`;
  const count = Number(Buffer.from((await readGuarded(path, token)) ?? "0")) + 1;
  journal.write({ type: "adding", counter, token, count });
  await sleep(Math.random() * PAUSE_MAX_MS); // so that some stand still between reading and writing
  await writeGuarded(path, String(count), token);
  journal.write({ type: "added", counter, token, count });
}

async function addToTable({ token }: HeldLock): Promise<void> {
  const client = new Client({ host: settings.database, user: "test", database: "postgres" });
  const breaks: Error[] = [];
  client.on("error", (error) => breaks.push(error));
  try {
    await client.connect();
    // Who stands still within a transaction keeps all others waiting.
    await client.query("set idle_in_transaction_session_timeout = '2s'");
    await client.query("begin");
    await guardTransaction(client, "sql", token);
    const count = Number((await client.query<{ count: number }>("select count from counter")).rows[0]?.count) + 1;
    journal.write({ type: "adding", counter: "sql", token, count });
    await client.query("update counter set count = $1", [count]);
    await client.query("insert into added values ($1)", [token]);
    await client.query("commit");
    const { rows } = await client.query("select token from added where token = $1", [token]);
    if (rows.length > 0) journal.write({ type: "added", counter: "sql", token, count });
  } catch (error) {
    // Who stood still until its session was ended may find no more than a closed socket.
    if (breaks.length === 0) throw error;
  } finally {
    await client.end();
  }
}

let calls = 0;

async function useStore(node: Node): Promise<void> {
  const store = stores(node);
  const id = ++calls;
  const value = `${settings.id}:${id}`;
  const isRead = Math.random() < 0.5;
  const put = { type: "put", value, version: null } as const;
  const call: KeyOperation = isRead ? { type: "get", value: null, version: 0 } : put;
  journal.write({ type: "called", id, operation: call });
  if (isRead) {
    const entry = await store.get("shared");
    const operation = { ...call, value: entry?.value ?? null, version: entry?.version ?? 0 } as KeyOperation;
    journal.write({ type: "returned", id, operation });
  } else {
    const { version } = await store.put("shared", value);
    journal.write({ type: "returned", id, operation: { ...put, version } });
  }
}

async function work(): Promise<void> {
  const { servers, id, place } = settings;
  const transport = await connectNats({ servers, tree: "agreement", name: id });
  await using node = createNode({ path: `shop.${place}`, transport });
  node.on("node.fenced", () => {});
  await node.start();
  let worker: TaskWorker | undefined;
  await Promise.all([
    repeat(async () => underClaim(node, (worker ??= await tasks(node).work({}, { types: ["baton"] })))),
    repeat(() => underLock(node, "file", addToFile)),
    repeat(() => underLock(node, "sql", addToTable)),
    repeat(() => useStore(node)),
  ]);
}

process.on("warning", (warning) => {
  if (!isDefaultLogLine(warning)) journal.write({ type: "failed", what: warning.message });
});
const leading = lead().catch((error: unknown) => journal.write({ type: "failed", what: `as root: ${String(error)}` }));
await work();
// The others still need a root.
process.send?.("done");
await leading;
