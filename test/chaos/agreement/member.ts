/**
 * One process of a run: a candidate for the root, and a node below it whose users count under locks, in a file and in PostgreSQL, and
 * write into the store. Everything that it was told it writes down at once.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, elect, type Node } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import {
  guardTransaction,
  type HeldLock,
  hosting,
  locks,
  readGuarded,
  stores,
  writeGuarded,
} from "fractal-tree/services";
import { Client } from "pg";
import type { KeyOperation } from "../../linearizability/models.js";
import { sharedNowMs } from "../records.js";
import { AgreementJournal, type Counter } from "./records.js";

export interface MemberSettings {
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
const EXPECTED: ReadonlySet<unknown> = new Set(["LEASE_LOST", "WAIT_TIMED_OUT", "STALE_TOKEN", IDLE_IN_TRANSACTION]);

process.on("disconnect", () => process.exit());

const settings = JSON.parse(process.argv[2] ?? "") as MemberSettings;
const journal = new AgreementJournal(settings.folder, settings.id);
const ended = new AbortController();
process.on("message", () => ended.abort());

async function lead(): Promise<void> {
  const { servers, id } = settings;
  const transport = await connectNats({ servers, tree: "agreement", name: `${id}-root` });
  const log = jetStreamLog(transport, { replicas: 3 });
  for await (const term of elect("shop", { log, id })) {
    journal.write({ type: "leads", term: term.number });
    await using shop = createNode({ path: "shop", transport, ...hosting(term, { leaseMs: LEASE_MS }) });
    shop.on("node.fenced", () => {});
    await shop.start();
    journal.write({ type: "ended", why: await shop.ended });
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

async function addToFile({ token }: HeldLock): Promise<void> {
  const path = `${settings.folder}/count`;
  const count = Number(Buffer.from((await readGuarded(path, token)) ?? "0")) + 1;
  journal.write({ type: "adding", counter: "file", token, count });
  await sleep(Math.random() * PAUSE_MAX_MS); // so that some stand still between reading and writing
  await writeGuarded(path, String(count), token);
  journal.write({ type: "added", counter: "file", token, count });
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
  await Promise.all([
    repeat(() => underLock(node, "file", addToFile)),
    repeat(() => underLock(node, "sql", addToTable)),
    repeat(() => useStore(node)),
  ]);
}

process.on("warning", ({ message }) => journal.write({ type: "failed", what: message }));
const leading = lead().catch((error: unknown) => journal.write({ type: "failed", what: `as root: ${String(error)}` }));
await work();
// The others still need a root.
process.send?.("done");
await leading;
