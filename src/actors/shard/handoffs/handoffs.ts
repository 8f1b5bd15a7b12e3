/**
 * A shard's side of its actors' tasks and workflow runs. It delivers the commands in the outbox, and gives results to
 * their actors. It keeps nothing for an actor that only waits: a counter of the shard says whether any does.
 *
 * HSH1. A service is watched whenever the shard has open hand-offs there, and otherwise only briefly.
 * HSH2. No start is delivered while `heldResultsMax` results are unreleased. Ends and enqueued tasks still are.
 * HSH3. The start of a run is delivered after the ends that were committed before it, so that it finds its predecessor.
 */
import { unlessAborted } from "../../../base/async/abort.js";
import { withDeadline } from "../../../base/async/deadline.js";
import { sleep } from "../../../base/async/sleep.js";
import { shortened, textOf, toError } from "../../../base/mishaps.js";
import type { Meta } from "../../../tree/protocol/messages.js";
import { onAbort } from "../../../base/shared-listeners.js";
import type { Timer } from "../../../base/time/clock.js";
import type { HandoffType } from "../../kind/handoff-logic.js";
import type { ShardContext } from "../context.js";
import {
  endsIn,
  ENQUEUES,
  enqueuesIn,
  endsQueueOf,
  type HandoffQueue,
  handoffQueueOf,
  startsIn,
  startsQueueOf,
} from "./handoff-commands.js";
import type {
  HandoffChannel,
  HandoffEnd,
  HandoffHolder,
  HandoffPort,
  HandoffRef,
  HandoffResult,
  HandoffStart,
  TaskEnqueue,
  WaitingScan,
} from "./handoff-port.js";
import { HandoffRecovery, type RecoveryPort } from "./handoff-recovery.js";
import type { EncodedMessage } from "../messages/messages.js";
import type { MessageBatch } from "../ports.js";
import type { Handoff } from "../steps/record.js";
import { Overtaker } from "./starts-ahead.js";
import type { HandoffInput } from "../steps/steps.js";

interface HandoffOutbox {
  readonly source: string;
  delivered(queue: string, signal: AbortSignal, through?: number): Promise<void>;
  read(queue: string, after: number): Promise<MessageBatch["messages"]>;
}

export interface HandoffsPort {
  readonly open: HandoffPort;
  readonly heldResultsMax: number;
  readonly scanWaiting: WaitingScan | undefined;
  outbox(): HandoffOutbox;
  whenCommitted(): Promise<unknown>;
  post(actor: string, input: HandoffInput): void;
}

const TYPES: readonly HandoffType[] = ["task", "workflow"];
/** How long one delivery may take before it counts as failed. */
const DELIVERY_MS = 20_000;
/** How long a watch outlasts the last open hand-off, so that a busy shard does not begin one for each. */
const LINGER_MS = 2_000;
/** How long after a failed retry of a task its result is offered again. */
const RETRY_MS = 2_000;
const TRACES_MAX = 1_000;

const counterOf = (type: HandoffType): string => `handoffs:${type}`;

export class Handoffs {
  readonly #context: ShardContext;
  readonly #port: HandoffsPort;
  readonly #services = new Map<HandoffType, Service>();
  readonly #recovery: HandoffRecovery;

  constructor(context: ShardContext, port: HandoffsPort) {
    this.#context = context;
    this.#port = port;
    this.#recovery = new HandoffRecovery(context, (type) => this.serviceOf(type));
  }

  start(): void {
    for (const type of TYPES) if (this.#context.store.counters.get(counterOf(type))) this.serviceOf(type).review();
    const { scanWaiting } = this.#port;
    if (this.#services.size > 0 && scanWaiting !== undefined) void this.#recovery.checkAll(scanWaiting);
  }

  /** Sets the counters that go with the messages of a commit. */
  count(messages: readonly EncodedMessage[], counters: Map<string, number>): void {
    for (const { kind, opens } of messages) {
      if (opens === undefined) continue;
      const { type } = handoffQueueOf(kind) as HandoffQueue;
      counters.set(counterOf(type), (counters.get(counterOf(type)) ?? this.serviceOf(type).open) + opens);
    }
  }

  committed(messages: readonly EncodedMessage[]): void {
    for (const { kind, opens } of messages) {
      if (opens !== undefined) this.serviceOf((handoffQueueOf(kind) as HandoffQueue).type).open += opens;
    }
    if (messages.length > 0) for (const service of this.#services.values()) service.review();
  }

  /** Asks for a result again that its actor could not take. Nor could the actor start lost work meanwhile. */
  repeat(actor: string, { type, id }: Handoff): void {
    this.serviceOf(type).channel.repeat(id);
    void this.#recovery.check(type, { id, actor });
  }

  /** Makes a start continue the span of its step, which begins only after the commit. */
  trace({ type, id }: Handoff, meta: Meta): void {
    const { traces } = this.serviceOf(type);
    if (traces.set(id, meta).size > TRACES_MAX) traces.delete(traces.keys().next().value as string);
  }

  serviceOf(type: HandoffType): Service {
    let service = this.#services.get(type);
    if (service === undefined) this.#services.set(type, (service = new Service(this.#context, this.#port, type)));
    return service;
  }
}

class Service implements HandoffHolder, RecoveryPort {
  readonly source: string;
  readonly channel: HandoffChannel;
  readonly traces = new Map<string, Meta>();
  /** The committed hand-offs that have not ended. */
  open: number;
  readonly #context: ShardContext;
  readonly #port: HandoffsPort;
  readonly #type: HandoffType;
  readonly #overtaker: Overtaker<HandoffStart>;
  readonly #enqueueOvertaker: Overtaker<TaskEnqueue>;
  /** The results that were offered, and whose release is not confirmed. */
  readonly #held = new Set<string>();
  /** Why the results that earlier owners left have not all been counted yet. */
  #uncounted: string | null;
  #problem = "";
  #watch: AbortController | null = null;
  #linger: Timer | null = null;

  constructor(context: ShardContext, port: HandoffsPort, type: HandoffType) {
    this.source = port.outbox().source;
    this.open = context.store.counters.get(counterOf(type)) ?? 0;
    this.#context = context;
    this.#port = port;
    this.#type = type;
    this.#uncounted = this.open > 0 ? "the shard reads the results that are held for it first" : null;
    this.channel = port.open(type, this);
    this.#overtaker = new Overtaker({
      read: async (after) => startsIn({ messages: await port.outbox().read(startsQueueOf(type), after) }),
      send: async (starts, signal) => (await this.channel.startAhead?.(starts, signal)) ?? null,
    });
    this.#enqueueOvertaker = new Overtaker({
      read: async (after) => enqueuesIn({ messages: await port.outbox().read(ENQUEUES, after) }),
      send: async (tasks, signal) => (await this.channel.enqueueAhead?.(tasks, signal)) ?? null,
    });
    onAbort(context.signal, () => this.#unwatch());
  }

  /** HSH1 */
  review(): void {
    const { clock, hasEnded } = this.#context;
    if (hasEnded) return;
    if (this.open > 0) this.#stopLingering();
    if (this.open > 0 && this.#watch === null) this.channel.watch((this.#watch = new AbortController()).signal);
    if (this.open === 0 && this.#watch !== null) this.#linger ??= clock.setTimeout(() => this.#unwatch(), LINGER_MS);
  }

  /** Returns the last sequence number that the service has taken. */
  deliver(holds: HandoffQueue["holds"], batch: MessageBatch): Promise<number> {
    return this.#inTime(async ({ signal }) => {
      if (holds === "ends") return await this.#end(endsIn(batch), signal);
      if (holds === "enqueues") return await this.#enqueue(enqueuesIn(batch), signal);
      const last = batch.messages.at(-1)?.sequence ?? 0;
      if (this.#type === "workflow") await this.#port.outbox().delivered(endsQueueOf(this.#type), signal, last); // HSH3
      return await this.#start(startsIn(batch), signal);
    }).catch((cause: unknown) => {
      // The outbox would give up a message that is too large, and its actor would wait for ever.
      throw new Error(textOf(cause), { cause });
    });
  }

  async #start(starts: readonly HandoffStart[], signal: AbortSignal): Promise<number> {
    const { heldResultsMax } = this.#port;
    if (this.#uncounted !== null && this.open > 0) throw new Error(this.#uncounted);
    if (this.#held.size >= heldResultsMax) {
      const held = `${this.#held.size} results are held for actors that cannot take them`;
      throw new Error(`${held}, and the limit is ${heldResultsMax} (heldResultsMax); resume or delete them`); // HSH2
    }
    const traced = starts.map((start) => ({ ...start, meta: this.traces.get(start.id) ?? start.meta }));
    const through = await this.#overtaker.ifFull(this.channel.start(traced, signal), starts, signal);
    for (const { sequence, id } of starts) if (sequence <= through) this.traces.delete(id);
    return through;
  }

  async #enqueue(tasks: readonly TaskEnqueue[], signal: AbortSignal): Promise<number> {
    const sent = this.channel.enqueue?.(tasks, signal) as Promise<number>;
    return await this.#enqueueOvertaker.ifFull(sent, tasks, signal);
  }

  async #end(ends: readonly HandoffEnd[], signal: AbortSignal): Promise<number> {
    const through = await this.channel.end(ends, signal);
    for (const { sequence, id } of ends) if (sequence <= through) this.#held.delete(id);
    return through;
  }

  /** Queues a cancelled task again. */
  async retry(id: string): Promise<void> {
    const { clock, signal } = this.#context;
    try {
      await this.channel.retry?.(id, signal);
    } catch {
      await sleep(clock, RETRY_MS, signal);
      if (!signal.aborted) this.channel.repeat(id);
    }
  }

  missing(ids: readonly string[]): Promise<readonly string[]> {
    return this.#inTime(() => this.channel.missing(ids));
  }

  async started(): Promise<void> {
    await this.#port.whenCommitted();
    await this.#port.outbox().delivered(startsQueueOf(this.#type), this.#context.signal);
  }

  async restart({ id, actor }: HandoffRef): Promise<boolean> {
    const input = { type: "handoff", service: this.#type, id, result: undefined, isLost: true } as const;
    const answered = new Promise<boolean | null>((answer) => this.#port.post(actor, { ...input, answer }));
    return (await unlessAborted(answered, this.#context.signal)) === true;
  }

  async offer(results: readonly HandoffResult[]): Promise<void> {
    for (const { id } of results) this.#held.add(id);
    await unlessAborted(Promise.all(results.map((result) => this.#ask(result, result))), this.#context.signal);
  }

  async isAwaited(handoff: HandoffRef): Promise<boolean> {
    const isAwaited = await unlessAborted(this.#ask(handoff, undefined), this.#context.signal);
    if (isAwaited === null) throw new Error("a newer release has stored the actor");
    return isAwaited;
  }

  caughtUp(): void {
    this.#uncounted = null;
    this.#problem = "";
  }

  failed(error: unknown): void {
    const { kind, logger, observer, host, hasEnded } = this.#context;
    const text = shortened(`the results of the ${this.#type}s of ${kind.name} cannot be read: ${textOf(error)}`);
    this.#uncounted &&= text;
    if (hasEnded || host.life.isLeaving || host.life.isOver || text === this.#problem) return;
    this.#problem = text;
    logger.warn({ event: "actor.resultsDelayed", kind: kind.name, err: toError(error) }, text);
    observer.incident?.(text);
  }

  /** The shard's next owner delivers again what the stored outbox has, and `handoff-recovery.ts` finds the rest. */
  lost(): void {
    const { kind, store, logger, observer, hasEnded } = this.#context;
    if (hasEnded) return;
    const reason = `the root's log has lost starts or cancels of the ${this.#type}s of ${kind.name}`;
    const text = `${reason}; the shard reopens, and starts those again for which its actors wait`;
    logger.error({ event: "actor.handoffsLost", kind: kind.name, shard: store.shard }, text);
    observer.incident?.(text);
    this.#context.end("failed", reason);
  }

  #ask({ id, actor }: HandoffRef, result: HandoffResult | undefined): Promise<boolean | null> {
    return new Promise((answer) =>
      this.#port.post(actor, { type: "handoff", service: this.#type, id, result, answer }),
    );
  }

  #inTime<Value>(request: (wait: { readonly signal: AbortSignal }) => Promise<Value>): Promise<Value> {
    const { clock, signal } = this.#context;
    const wait = { clock, signal, what: `an answer of the ${this.#type} service` };
    return withDeadline({ timeoutMs: DELIVERY_MS }, wait, request);
  }

  #stopLingering(): void {
    if (this.#linger !== null) this.#context.clock.clearTimeout(this.#linger);
    this.#linger = null;
  }

  #unwatch(): void {
    this.#stopLingering();
    this.#watch?.abort();
    this.#watch = null;
  }
}
