/**
 * Delivers a shard's committed messages. Each message gets the shard's next sequence number, and the receiving shard
 * stores the highest number that it has taken from this one.
 *
 * OB1. A batch for a shard begins with the oldest message that this shard has not confirmed, and skips none.
 * OB2. A message leaves the storage only after it is confirmed or has become a dead letter.
 */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { sleep } from "../../async/sleep.js";
import { codeOf, textOf } from "../../mishaps.js";
import type { UndeliveredMessages } from "../kind/views.js";
import type { QueueTrim, StoredMessage } from "../state/state.js";
import { shortened } from "./checks.js";
import { readStorage, type ShardContext } from "./context.js";
import { decodeMessage, type EncodedMessage } from "./messages.js";
import type { MessagePort } from "./ports.js";
import type { Step } from "./steps.js";

export interface Numbered extends EncodedMessage {
  readonly sequence: number;
}

export interface OutboxPort extends MessagePort {
  add(step: Step): void;
  /** There are trims to commit. */
  onTrims(): void;
}

/** The messages for one kind. */
interface Queue {
  readonly kind: string;
  /** The sequence numbers that are still to be confirmed, in order. */
  pending: Set<number>;
  /** Messages whose shard is not known yet. */
  unrouted: Numbered[];
  readonly lanes: Map<number, Numbered[]>;
  /** Those of `unrouted` and the lanes whose last attempt has failed, with the reason. */
  readonly failing: Map<readonly Numbered[], string>;
  isLoading: boolean;
  isRouting: boolean;
  last: number;
  trimmed: number;
}

const SENT = "sent";
/** Random, so that receivers tell this shard from one of an earlier state in memory, whose numbers also began at 1. */
const STREAM = "stream";
const BATCH_MESSAGES_MAX = 256;
const BATCH_BYTES_MAX = 262_144;
const RETRY_DELAY_MAX_MS = 30_000;
/** After about a minute. */
const FAILURES_BEFORE_INCIDENT = 10;

export class Outbox {
  readonly #context: ShardContext;
  readonly #port: OutboxPort;
  readonly #queues = new Map<string, Queue>();
  readonly #stream: number;
  #sent: number;

  constructor(context: ShardContext, port: OutboxPort) {
    this.#context = context;
    this.#port = port;
    // Tokens follow the wall clock, so a shard that was restored from a backup does not reuse its later numbers.
    this.#sent = Math.max(context.store.counters.get(SENT) ?? 0, context.store.token);
    this.#stream = context.store.counters.get(STREAM) ?? Math.floor(context.random() * 2 ** 48);
  }

  start(): void {
    for (const kind of this.#context.store.outboxQueues) void this.#load(this.#queueOf(kind), this.#sent);
  }

  get size(): number {
    return [...this.#queues.values()].reduce((sum, { pending }) => sum + pending.size, 0);
  }

  sizeOf(kind: string): number {
    return this.#queues.get(kind)?.pending.size ?? 0;
  }

  /** The messages of one sender that wait behind a failed attempt. */
  undeliveredOf(id: string): readonly UndeliveredMessages[] {
    return [...this.#queues.values()].flatMap(({ kind, failing }) => {
      const reasons = [...failing].flatMap(([list, reason]) =>
        list.filter(({ data }) => decodeMessage(data)?.from.id === id).map(() => reason),
      );
      const [reason] = reasons;
      return reason === undefined ? [] : [{ kind, count: reasons.length, reason: shortened(reason) }];
    });
  }

  /** Numbers the messages of a commit, and sets the counters that go with them. */
  number(messages: readonly EncodedMessage[], counters: Map<string, number>): readonly Numbered[] {
    const numbered = messages.map((message) => ({ ...message, sequence: ++this.#sent }));
    if (numbered.length > 0) counters.set(SENT, this.#sent).set(STREAM, this.#stream);
    return numbered;
  }

  /** What can be removed from the storage (OB2). */
  trims(): readonly QueueTrim[] {
    const trims: QueueTrim[] = [];
    for (const { kind, pending, last, trimmed, isLoading } of this.#queues.values()) {
      const [first = last + 1] = pending;
      if (!isLoading && first - 1 > trimmed) trims.push({ box: "outbox", queue: kind, through: first - 1 });
    }
    return trims;
  }

  committed(messages: readonly Numbered[], trims: readonly QueueTrim[]): void {
    for (const { queue, through } of trims) this.#queueOf(queue).trimmed = through;
    for (const message of messages) {
      const queue = this.#queueOf(message.kind);
      queue.pending.add(message.sequence);
      queue.unrouted.push(message);
      queue.last = message.sequence;
    }
    if (messages.length > 0) for (const queue of this.#queues.values()) void this.#route(queue);
  }

  #queueOf(kind: string): Queue {
    let queue = this.#queues.get(kind);
    if (queue === undefined) {
      const flags = { isLoading: false, isRouting: false };
      queue = {
        kind,
        pending: new Set(),
        unrouted: [],
        lanes: new Map(),
        failing: new Map(),
        ...flags,
        last: 0,
        trimmed: 0,
      };
      this.#queues.set(kind, queue);
    }
    return queue;
  }

  /** Reads the messages of earlier owners, which go before those that this owner commits meanwhile (OB1). */
  async #load(queue: Queue, through: number): Promise<void> {
    queue.isLoading = true;
    const stored: StoredMessage[] = [];
    for (let isMore = true; isMore;) {
      const query = { box: "outbox", queue: queue.kind, after: stored.at(-1)?.sequence ?? 0, limit: 1_000 } as const;
      const page = await readStorage(this.#context, () => this.#context.store.messages(query));
      if (page === null) return;
      stored.push(...page.filter(({ sequence }) => sequence <= through));
      isMore = page.length === query.limit && stored.at(-1) === page.at(-1);
    }
    queue.pending = new Set([...stored.map(({ sequence }) => sequence), ...queue.pending]);
    queue.unrouted = [...stored.flatMap((each) => this.#restore(queue, each)), ...queue.unrouted];
    queue.last = Math.max(queue.last, through);
    queue.isLoading = false;
    await this.#route(queue);
  }

  #restore(queue: Queue, { sequence, data }: StoredMessage): Numbered[] {
    const message = decodeMessage(data);
    if (message !== null) return [{ ...message.to, sentAtMs: message.sentAtMs, data, sequence }];
    this.#giveUp(queue, { id: "?", data, sequence }, "the stored message cannot be read");
    return [];
  }

  async #route(queue: Queue): Promise<void> {
    if (queue.isRouting || queue.isLoading) return;
    queue.isRouting = true;
    await this.#drain(
      queue,
      queue.unrouted,
      async () => {
        const batch = queue.unrouted.slice(0, BATCH_MESSAGES_MAX);
        const shards = await Promise.all(
          batch.map(({ id }) => this.#port.shardOf(queue.kind, id, this.#context.signal)),
        );
        queue.unrouted.splice(0, batch.length);
        const opened: number[] = [];
        for (const [place, shard] of shards.entries()) {
          if (!queue.lanes.has(shard)) opened.push(shard);
          queue.lanes
            .set(shard, queue.lanes.get(shard) ?? [])
            .get(shard)
            ?.push(batch[place] as Numbered);
        }
        for (const shard of opened) void this.#deliver(queue, shard, queue.lanes.get(shard) ?? []);
      },
      () => (queue.isRouting = false),
    );
  }

  #deliver(queue: Queue, shard: number, lane: Numbered[]): Promise<void> {
    const { kind, store, signal } = this.#context;
    const source = `${kind.name}/${store.shard}/${this.#stream.toString(36)}`;
    const attempt = async (): Promise<void> => {
      const messages = firstBatch(lane).map(({ sequence, id, data }) => ({ sequence, id, data })); // OB1
      const through = await this.#port.deliver(queue.kind, shard, { source, messages }, signal);
      const confirmed = messages.filter(({ sequence }) => sequence <= through);
      if (confirmed.length === 0) throw new Error("a newer version wrote the receiver than its host runs");
      for (const { sequence } of lane.splice(0, confirmed.length)) queue.pending.delete(sequence);
      this.#port.onTrims();
    };
    return this.#drain(queue, lane, attempt, () => queue.lanes.delete(shard));
  }

  /** Repeats `attempt` until it has emptied the list, with backoff after each failure. */
  async #drain(queue: Queue, list: Numbered[], attempt: () => Promise<void>, onEmpty: () => unknown): Promise<void> {
    const { clock, signal, random } = this.#context;
    let failures = 0;
    while (list.length > 0 && !signal.aborted) {
      try {
        await attempt();
        failures = 0;
        queue.failing.delete(list);
      } catch (thrown) {
        if (signal.aborted) return;
        this.#failed(queue, list, ++failures, thrown);
        await sleep(clock, exponentialDelayMs(50, RETRY_DELAY_MAX_MS, failures) * (1 - random() / 4), signal);
      }
    }
    queue.failing.delete(list);
    onEmpty();
  }

  #failed(queue: Queue, list: Numbered[], failures: number, thrown: unknown): void {
    const { kind, clock, logger, observer } = this.#context;
    const reason = textOf(thrown);
    queue.failing.set(list, reason);
    const text = shortened(`messages from ${kind.name} to ${queue.kind} cannot be delivered: ${reason}`);
    const isIncident = failures === FAILURES_BEFORE_INCIDENT;
    const isLogged = codeOf(thrown) === "ACTOR_KIND_UNKNOWN" ? isFirstWarning(this.#context, queue.kind) : isIncident;
    if (isLogged) logger.warn({ event: "actor.undelivered", kind: kind.name, to: queue.kind }, text);
    if (isIncident) observer.incident?.(text);
    const { deliveryTimeoutMs } = kind.settings;
    const kept = list.findIndex(({ sentAtMs }) => clock.wallNow() < sentAtMs + deliveryTimeoutMs);
    for (const message of list.splice(0, kept === -1 ? list.length : kept)) {
      this.#giveUp(queue, message, `its delivery was not confirmed within ${deliveryTimeoutMs} ms: ${reason}`);
    }
  }

  #giveUp(queue: Queue, { id, data, sequence }: Pick<Numbered, "id" | "data" | "sequence">, reason: string): void {
    const done = (): void => {
      queue.pending.delete(sequence);
      this.#port.onTrims();
    };
    this.#port.add({ owner: undefined, deadLetters: [{ id, data, reason, key: `out-${sequence}` }], done });
  }
}

/** By node, so that its shards warn of an unknown kind once, and not once each. */
const warnedOf = new WeakMap<object, Set<string>>();

function isFirstWarning(context: ShardContext, to: string): boolean {
  const { node = context, kind } = context;
  const pairs = warnedOf.get(node) ?? new Set<string>();
  if (pairs.has(`${kind.name}/${to}`)) return false;
  warnedOf.set(node, pairs.add(`${kind.name}/${to}`));
  return true;
}

function firstBatch(lane: readonly Numbered[]): readonly Numbered[] {
  let bytes = 0;
  const first = lane.slice(0, BATCH_MESSAGES_MAX);
  return first.filter(({ id, data }, place) => (bytes += id.length + data.length) <= BATCH_BYTES_MAX || place === 0);
}
