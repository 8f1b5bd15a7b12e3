/** The client of the actors' chaos run. It sends events and bursts, repeats events after a failover, and checks the end. */
import { randomBytes } from "node:crypto";
import { setTimeout as after } from "node:timers/promises";
import type { Endpoint } from "fractal-tree";
import { actors, type ActorsOf } from "fractal-tree/actors";
import { type AccountHistory, checkAccount, type Loss, without } from "./check.js";
import type { StoredEvent } from "./database.js";
import { ARCHIVE, HUB, type Kinds } from "./kinds.js";
import { includes, numbersOf, type Sequence } from "./sequence.js";

export interface GatewayOptions {
  readonly eventsPerSecond: number;
  /** How long a call, the start or end of a process, and the final count may each take, in milliseconds. */
  readonly patienceMs: number;
}

export interface Accounts {
  /** Events that were sent. Each also causes a message to another actor. */
  readonly events: number;
  readonly messages: number;
  readonly timersFired: number;
  /** Messages of bursts that have passed through the hub. */
  readonly posts: number;
  /** Events that a primary had stored and its promoted replica had not. */
  readonly lostByDatabase: number;
  /** Events that were sent again after a failover. */
  readonly repeated: number;
  /** Events that no account has at the end. Each is a violation unless the database lost it. */
  readonly missing: number;
  /** Each begins with the name of its rule. */
  readonly violations: readonly string[];
  /** Calls that failed, dead letters and damaged contexts. */
  readonly errors: readonly string[];
  readonly latencyMs: { readonly median: number; readonly p99: number; readonly max: number };
}

/** What the gateway knows of one account. */
interface Account {
  readonly id: string;
  readonly padding: string;
  readonly losses: Loss[];
  /** The numbers of the events that belong to a burst. */
  readonly bursts: Set<number>;
  readonly watcher: { events: Sequence; readonly vanished: number[] } | null;
  sent: number;
  unanswered: number;
}

interface Wait {
  readonly timeoutMs: number;
}

const ACTORS = 64;
const WATCHED = 8;
/** One account in so many has a large context. */
const ACTORS_PER_LARGE = 8;
const LARGE_BYTES = 100_000;
const BURST = { senders: 16, postsEach: 250 };
/** One lost event in so many is repeated. The others show that the run goes on without them. */
const LOST_PER_REPEAT = 3;
/** Events of one actor that may be unanswered. */
const UNANSWERED_MAX = 50;
/** The least time that a read of the final count gets, in milliseconds. */
const READ_MIN_MS = 10_000;
/** How long timers and messages still get in a run that has already failed, in milliseconds. */
const FAILED_SETTLE_MS = 10_000;
const KEY_PREFIX = "event-";

export class Gateway {
  readonly #options: GatewayOptions;
  readonly #accounts: ActorsOf<Kinds["account"]["machine"]>;
  readonly #ledgers: ActorsOf<Kinds["ledger"]["machine"]>;
  readonly #relays: ActorsOf<Kinds["relay"]["machine"]>;
  readonly #actors = Array.from({ length: ACTORS }, (_, place) => newAccount(place));
  readonly #latencies: number[] = [];
  readonly #errors = new Set<string>();
  #timer: NodeJS.Timeout | undefined;

  constructor(client: Endpoint, { account, ledger, relay }: Kinds, options: GatewayOptions) {
    this.#options = options;
    this.#accounts = actors(client).of(account);
    this.#ledgers = actors(client).of(ledger);
    this.#relays = actors(client).of(relay);
  }

  /** Creates the actors, and starts the steady load. */
  async start(): Promise<void> {
    const { patienceMs, eventsPerSecond } = this.#options;
    const wait = { timeoutMs: patienceMs };
    await Promise.all(this.#actors.map(({ id, padding }) => this.#accounts.create(id, { padding }, wait)));
    await Promise.all(this.#actors.map(({ id }) => this.#ledgers.create(id, undefined, wait)));
    await Promise.all([HUB, ARCHIVE].map((id) => this.#relays.create(id, undefined, wait)));
    for (const actor of this.#actors) this.#watch(actor).catch((error: unknown) => this.#failed(error));
    const startedAtMs = performance.now();
    let made = 0;
    this.#timer = setInterval(() => {
      for (const due = ((performance.now() - startedAtMs) * eventsPerSecond) / 1_000; made < due; made++) {
        const actor = this.#actors[Math.floor(Math.random() * ACTORS)];
        if (actor !== undefined && actor.unanswered < UNANSWERED_MAX) this.#send(actor, ++actor.sent);
      }
    }, 5);
  }

  burst(): void {
    for (const actor of this.#actors.slice(0, BURST.senders)) {
      actor.bursts.add(++actor.sent);
      this.#send(actor, actor.sent);
    }
  }

  /** Repeats some of the lost events, and the event before them, which the database should still know by its key. */
  afterFailover(events: readonly StoredEvent[]): void {
    for (const actor of this.#actors) {
      const lost = events.filter(({ id }) => id === actor.id).map(({ key }) => Number(key.slice(KEY_PREFIX.length)));
      if (lost.length === 0) continue;
      const repeated = [Math.min(...lost) - 1, ...lost.filter((n) => n % LOST_PER_REPEAT === 0)].filter((n) => n > 0);
      actor.losses.push({ lost, repeated });
      for (const n of repeated) this.#send(actor, n);
    }
  }

  /** Stops the load, and waits for the last answers, timers and messages. */
  async finish(): Promise<Accounts> {
    clearInterval(this.#timer);
    const untilMs = performance.now() + this.#options.patienceMs;
    while (this.#actors.some(({ unanswered }) => unanswered > 0) && performance.now() < untilMs) await after(50);
    for (const answeredAtMs = performance.now(); ; await after(1_000)) {
      const accounts = await this.#count({ timeoutMs: Math.max(READ_MIN_MS, untilMs - performance.now()) });
      const { violations, errors } = accounts;
      const hasFailed = errors.length > 0 || violations.some((violation) => violation.startsWith("doubled"));
      const endMs = hasFailed ? answeredAtMs + FAILED_SETTLE_MS : untilMs;
      if (violations.length === 0 || performance.now() >= endMs) return accounts;
    }
  }

  #send(actor: Account, n: number): void {
    const { id, bursts } = actor;
    const sentAtMs = performance.now();
    actor.unanswered++;
    void this.#accounts
      .send(id, { type: "add", id, n, posts: bursts.has(n) ? BURST.postsEach : 0 }, { idempotencyKey: KEY_PREFIX + n })
      .then(({ context }) => {
        this.#latencies.push(performance.now() - sentAtMs);
        if (!includes(context.events, n)) this.#failed(`the answer to event ${n} of ${id} does not show it`);
      })
      .catch((error: unknown) => this.#failed(error))
      .finally(() => actor.unanswered--);
  }

  async #watch({ id, watcher }: Account): Promise<void> {
    if (watcher === null) return;
    for await (const { context } of this.#accounts.watch(id)) {
      watcher.vanished.push(...without(numbersOf(watcher.events), numbersOf(context.events)));
      watcher.events = context.events;
    }
  }

  #failed(error: unknown): void {
    if (this.#errors.size < 20) this.#errors.add(String(error));
  }

  async #count(wait: Wait): Promise<Accounts> {
    const [histories] = await Promise.all([
      this.#histories(wait).catch((error: unknown) => {
        this.#failed(error);
        return [];
      }),
      this.#checkDeadLetters(wait).catch((error: unknown) => this.#failed(error)),
    ]);
    if (this.#latencies.length === 0) this.#failed("no event was answered");
    const sorted = Float64Array.from(this.#latencies).toSorted();
    const at = (fraction: number): number => Math.round(sorted[Math.floor(fraction * (sorted.length - 1))] ?? 0);
    const total = (count: (history: AccountHistory) => number): number =>
      histories.reduce((sum, history) => sum + count(history), 0);
    return {
      events: total(({ sent }) => sent),
      messages: total(({ notes }) => numbersOf(notes).length),
      timersFired: total(({ timers }) => timers.fired),
      posts: total(({ posts }) => numbersOf(posts.archive).length),
      lostByDatabase: total(({ losses }) => losses.flatMap(({ lost }) => lost).length),
      repeated: total(({ losses }) => losses.flatMap(({ repeated }) => repeated).length),
      missing: total(({ sent, events }) => sent - new Set(numbersOf(events)).size),
      violations: histories.flatMap(checkAccount).map(({ rule, text }) => `${rule}: ${text}`),
      errors: [...this.#errors],
      latencyMs: { median: at(0.5), p99: at(0.99), max: at(1) },
    };
  }

  async #histories(wait: Wait): Promise<AccountHistory[]> {
    const [archive, hub] = [await this.#relays.explain(ARCHIVE, wait), await this.#relays.explain(HUB, wait)];
    const historyOf = async ({ id, padding, sent, losses, watcher }: Account): Promise<AccountHistory> => {
      const [{ context, timers }, ledger] = await Promise.all([
        this.#accounts.explain(id, wait),
        this.#ledgers.explain(id, wait),
      ]);
      if (context.padding !== padding) this.#failed(`the large context of ${id} is damaged`);
      return {
        id,
        sent,
        losses,
        watcher,
        events: context.events,
        notes: ledger.context.notes,
        timers: { fired: context.timersFired, sum: context.timersSum, pending: timers.length },
        posts: { sent: context.posts, hub: hub.context.posts[id] ?? [], archive: archive.context.posts[id] ?? [] },
      };
    };
    return await Promise.all(this.#actors.map(historyOf));
  }

  async #checkDeadLetters(wait: Wait): Promise<void> {
    const lists = [this.#accounts, this.#ledgers, this.#relays].map((kind) => kind.deadLetters({ ...wait, limit: 1 }));
    for (const { reason } of (await Promise.all(lists)).flat()) this.#failed(`a message was given up: ${reason}`);
  }
}

/** The padding is random, so that the storage cannot compress it. */
function newAccount(place: number): Account {
  return {
    id: `a${place}`,
    padding: place % ACTORS_PER_LARGE === 0 ? randomBytes(LARGE_BYTES).toString("base64").slice(0, LARGE_BYTES) : "",
    losses: [],
    bursts: new Set(),
    watcher: place < WATCHED ? { events: [], vanished: [] } : null,
    sent: 0,
    unanswered: 0,
  };
}
