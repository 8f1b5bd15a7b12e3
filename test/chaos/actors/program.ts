/** A process of the actors' chaos run: the root, a host, or the gateway that sends events and accounts for them. */
import { once } from "node:events";
import { setTimeout as after } from "node:timers/promises";
import {
  createClient,
  createNode,
  memberPath,
  memoryLog,
  pool,
  stopOnSignals,
  TransportUnavailableError,
} from "fractal-tree";
import { actors, logActors, postgresActors, StateManagerError } from "fractal-tree/actors";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { hosting } from "fractal-tree/services";
import { EVENTS_PER_TIMER, kindsOf, type Tally } from "./kinds.js";

export interface Role {
  readonly role: "root" | "host" | "gateway";
  readonly servers: readonly string[];
  /** Null to keep the actors, and the root's services, in JetStream. */
  readonly connectionString: string | null;
  /** Of the machines. */
  readonly version: number;
  readonly eventsPerSecond: number;
  /** How long a call, the start or end of a process, and the final count may each take, in milliseconds. */
  readonly patienceMs: number;
}

export interface Accounts {
  /** Events that were sent. Each also causes a message to another actor. */
  readonly events: number;
  readonly messages: number;
  readonly timersFired: number;
  /** Events, messages and timers that have not arrived. */
  readonly lost: number;
  /** Those that arrived twice or out of order. */
  readonly doubled: number;
  /** Calls that failed, and watchers that went back or missed the last revision. */
  readonly errors: readonly string[];
  readonly latencyMs: { readonly median: number; readonly p99: number; readonly max: number };
}

const ACTORS = 64;
const WATCHED = 8;
/** Events of one actor that may be unanswered. */
const UNANSWERED_MAX = 50;
const REPLICATED = { replicas: 3 };
/** The least time that a read of the final count gets, in milliseconds. */
const READ_MIN_MS = 10_000;

const { role, servers, connectionString, version, eventsPerSecond, patienceMs } = JSON.parse(
  process.argv[2] ?? "",
) as Role;
const transport = await untilReachable(() => connectNats({ servers: [...servers], tree: "actors" }));
const common = { transport, detection: "fast" } as const;
const { account, ledger } = kindsOf(version);
const tell = (message: object): Promise<unknown> => new Promise((resolve) => void process.send?.(message, resolve));

async function root(): Promise<void> {
  const log = connectionString === null ? jetStreamLog(transport, REPLICATED) : memoryLog();
  const node = createNode({ ...common, path: "shop", children: [pool("hosts")], ...hosting(log) });
  node.on("node.fenced", () => {});
  await node.start();
  await tell({});
  await node.ended;
}

async function host(): Promise<void> {
  await using state =
    connectionString === null
      ? logActors(jetStreamLog(transport, REPLICATED), { shards: 8 })
      : postgresActors({ connectionString, shards: 16 });
  const node = createNode({ ...common, path: memberPath("shop.hosts") });
  node.on("node.fenced", () => {});
  stopOnSignals(node);
  await node.start();
  await untilReachable(() => actors(node).host([account, ledger], { state }));
  await tell({});
  await node.ended;
}

/** A server may be down just when a process starts. Its platform would start the process again. */
async function untilReachable<Value>(start: () => Promise<Value>): Promise<Value> {
  for (;;) {
    try {
      return await start();
    } catch (error) {
      if (!(error instanceof StateManagerError || error instanceof TransportUnavailableError)) throw error;
      await after(200);
    }
  }
}

class Gateway {
  readonly #client = createClient({ ...common, root: "shop", name: "gateway", commandTimeoutMs: patienceMs });
  readonly #accounts = actors(this.#client).of(account);
  readonly #ledgers = actors(this.#client).of(ledger);
  readonly #actors = Array.from({ length: ACTORS }, (_, n) => ({ id: `a${n}`, sent: 0, unanswered: 0, watched: 0 }));
  readonly #latencies: number[] = [];
  readonly #errors: string[] = [];

  async run(): Promise<void> {
    const wait = { timeoutMs: patienceMs };
    await Promise.all(this.#actors.map(({ id }) => this.#accounts.create(id, undefined, wait)));
    await Promise.all(this.#actors.map(({ id }) => this.#ledgers.create(id, undefined, wait)));
    for (let place = 0; place < WATCHED; place++) this.#watch(place).catch((error: unknown) => this.#failed(error));
    const startedAtMs = performance.now();
    let made = 0;
    const timer = setInterval(() => {
      for (const due = ((performance.now() - startedAtMs) * eventsPerSecond) / 1_000; made < due; made++) this.#send();
    }, 5);
    await tell({});
    await once(process, "message");
    clearInterval(timer);
    const untilMs = performance.now() + patienceMs;
    while (this.#actors.some(({ unanswered }) => unanswered > 0) && performance.now() < untilMs) await after(50);
    await tell(await this.#settledAccounts(untilMs));
  }

  #send(): void {
    const actor = this.#actors[Math.floor(Math.random() * ACTORS)];
    if (actor === undefined || actor.unanswered >= UNANSWERED_MAX) return;
    const [n, sentAtMs] = [++actor.sent, performance.now()];
    actor.unanswered++;
    void this.#accounts
      .send(actor.id, { type: "add", id: actor.id, n })
      .then(({ context }) => {
        this.#latencies.push(performance.now() - sentAtMs);
        if (context.events.last < n) this.#failed(`the answer to event ${n} of ${actor.id} does not show it`);
      })
      .catch((error: unknown) => this.#failed(error))
      .finally(() => actor.unanswered--);
  }

  async #watch(place: number): Promise<void> {
    const actor = this.#actors[place];
    if (actor === undefined) return;
    for await (const { context } of this.#accounts.watch(actor.id)) {
      if (context.events.last < actor.watched) this.#failed(`the watcher of ${actor.id} went back`);
      actor.watched = context.events.last;
    }
  }

  #failed(error: unknown): void {
    if (this.#errors.length < 20) this.#errors.push(String(error));
  }

  /** Waits for the last timers and messages. */
  async #settledAccounts(untilMs: number): Promise<Accounts> {
    for (; ; await after(250)) {
      const accounts = await this.#count({ timeoutMs: Math.max(READ_MIN_MS, untilMs - performance.now()) });
      const behind = this.#actors.slice(0, WATCHED).filter(({ sent, watched }) => watched < sent);
      if ((accounts.lost > 0 || behind.length > 0) && performance.now() < untilMs) continue;
      return { ...accounts, errors: [...this.#errors, ...behind.map(({ id }) => `the watcher of ${id} is behind`)] };
    }
  }

  async #count(wait: { readonly timeoutMs: number }): Promise<Omit<Accounts, "errors">> {
    const totals = { events: 0, messages: 0, timersFired: 0, lost: 0, doubled: 0 };
    const compare = (sent: number, { received, skipped, repeated }: Tally): void => {
      totals.lost += Math.max(skipped, sent - (received - repeated));
      totals.doubled += repeated;
    };
    const countActor = async ({ id, sent }: { readonly id: string; readonly sent: number }): Promise<void> => {
      const [{ context, timers }, book] = await Promise.all([
        this.#accounts.explain(id, wait),
        this.#ledgers.explain(id, wait),
      ]);
      const set = Math.floor(sent / EVENTS_PER_TIMER);
      compare(sent, context.events);
      compare(sent, book.context.notes);
      totals.events += sent;
      totals.messages += book.context.notes.received;
      totals.timersFired += context.timersFired;
      totals.lost += Math.max(timers.length, set - context.timersFired);
      const isExact = context.timersFired === set && context.timersSum === (EVENTS_PER_TIMER * set * (set + 1)) / 2;
      if (!isExact && context.timersFired >= set) totals.doubled += Math.max(1, context.timersFired - set);
    };
    await Promise.all(this.#actors.map((actor) => countActor(actor).catch((error: unknown) => this.#failed(error))));
    if (this.#latencies.length === 0) this.#failed("no event was answered");
    const sorted = Float64Array.from(this.#latencies).toSorted();
    const at = (fraction: number): number => Math.round(sorted[Math.floor(fraction * (sorted.length - 1))] ?? 0);
    return { ...totals, latencyMs: { median: at(0.5), p99: at(0.99), max: at(1) } };
  }
}

process.once("disconnect", () => process.exit());
await { root, host, gateway: () => new Gateway().run() }[role]();
await transport.close();
process.exit();
