/**
 * A shard's committed messages, in a queue for each receiving kind (`outbox-queue.ts`). Each message gets the shard's
 * next sequence number, and the receiving shard stores the highest number that it has taken from this one.
 */
import { codeOf, shortened, textOf } from "../../../base/mishaps.js";
import type { UndeliveredMessages } from "../../kind/views.js";
import type { QueueTrim } from "../../state/state.js";
import type { ShardContext } from "../context.js";
import { handoffQueueOf } from "../handoffs/handoff-commands.js";
import type { Handoffs } from "../handoffs/handoffs.js";
import type { EncodedMessage } from "./messages.js";
import { type Numbered, type OutboxPort, OutboxQueue } from "./outbox-queue.js";

const SENT = "sent";
/** Random, so that receivers tell this shard from one of an earlier state in memory, whose numbers also began at 1. */
const STREAM = "stream";
/** After about a minute. */
const FAILURES_BEFORE_INCIDENT = 10;

/** A hand-off that waits for room starts soon after there is some. */
const HANDOFF_RETRY_DELAY_MAX_MS = 2_000;

export class ShardMessageOutbox {
  readonly #context: ShardContext;
  readonly #port: OutboxPort;
  readonly #handoffs: Handoffs;
  readonly #queues = new Map<string, OutboxQueue>();
  readonly #stream: number;
  #sent: number;

  constructor(context: ShardContext, port: OutboxPort, handoffs: Handoffs) {
    this.#context = context;
    this.#port = port;
    this.#handoffs = handoffs;
    // Tokens follow the wall clock, so a shard that was restored from a backup does not reuse its later numbers.
    this.#sent = Math.max(context.store.counters.get(SENT) ?? 0, context.store.token);
    this.#stream = context.store.counters.get(STREAM) ?? Math.floor(context.random() * 2 ** 48);
  }

  start(): void {
    for (const kind of this.#context.store.outboxQueues) void this.#queueOf(kind).load(this.#sent);
  }

  /** Names this shard to receivers. */
  get source(): string {
    return `${this.#context.kind.name}/${this.#context.store.shard}/${this.#stream.toString(36)}`;
  }

  get size(): number {
    return [...this.#queues.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** Resolves when a queue has no message left up to this number, by default the latest. */
  async delivered(kind: string, signal: AbortSignal, through: number = this.#sent): Promise<void> {
    await this.#queues.get(kind)?.deliveredThrough(through, signal);
  }

  /** Reads a page of a queue's committed messages after this number. */
  read(kind: string, after: number): Promise<readonly Numbered[]> {
    return this.#queueOf(kind).after(after);
  }

  sizeOf(kind: string): number {
    return this.#queues.get(kind)?.size ?? 0;
  }

  /** The messages of one sender that wait behind a failed attempt. */
  undeliveredOf(id: string): readonly UndeliveredMessages[] {
    return [...this.#queues].flatMap(([kind, queue]) => {
      const reasons = queue.failuresOf(id);
      const [reason] = reasons;
      return reason === undefined ? [] : [{ kind, count: reasons.length, reason: shortened(reason) }];
    });
  }

  /** Numbers the messages of a commit, and sets the counters that go with them. */
  number(messages: readonly EncodedMessage[], counters: Map<string, number>): readonly Numbered[] {
    const numbered = messages.map((message) => ({ ...message, sequence: ++this.#sent }));
    if (numbered.length > 0) counters.set(SENT, this.#sent).set(STREAM, this.#stream);
    this.#handoffs.count(messages, counters);
    return numbered;
  }

  /** What can be removed from the storage. */
  trims(): readonly QueueTrim[] {
    const trims: QueueTrim[] = [];
    for (const [queue, { settled, trimmed }] of this.#queues) {
      if (settled > trimmed) trims.push({ box: "outbox", queue, through: settled });
    }
    return trims;
  }

  committed(messages: readonly Numbered[], trims: readonly QueueTrim[]): void {
    for (const { box, queue, through } of trims) if (box === "outbox") this.#queueOf(queue).trimmed = through;
    for (const message of messages) this.#queueOf(message.kind).add(message);
    this.#handoffs.committed(messages);
    if (messages.length > 0) for (const queue of this.#queues.values()) queue.flush();
  }

  #queueOf(kind: string): OutboxQueue {
    let queue = this.#queues.get(kind);
    if (queue === undefined) {
      const onFailure = (failures: number, thrown: unknown): void => this.#report(kind, failures, thrown);
      const options = { kind, source: this.source, onFailure };
      const service = handoffQueueOf(kind);
      if (service === undefined) queue = new OutboxQueue(this.#context, this.#port, options);
      else {
        const port: OutboxPort = {
          ...this.#port,
          shardOf: () => Promise.resolve(0),
          deliver: (_kind, _shard, batch) => this.#handoffs.serviceOf(service.type).deliver(service.holds, batch),
        };
        queue = new OutboxQueue(this.#context, port, { ...options, retryDelayMaxMs: HANDOFF_RETRY_DELAY_MAX_MS });
      }
      this.#queues.set(kind, queue);
    }
    return queue;
  }

  #report(to: string, failures: number, thrown: unknown): void {
    const { kind, logger, observer } = this.#context;
    const text = shortened(`messages from ${kind.name} to ${to} cannot be delivered: ${textOf(thrown)}`);
    const isIncident = failures === FAILURES_BEFORE_INCIDENT;
    const isLogged = codeOf(thrown) === "ACTOR_KIND_UNKNOWN" ? isFirstWarning(this.#context, to) : isIncident;
    if (isLogged) logger.warn({ event: "actor.undelivered", kind: kind.name, to }, text);
    if (isIncident) observer.incident?.(text);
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
