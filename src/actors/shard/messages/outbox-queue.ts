/**
 * Delivers a shard's messages to one kind, with a lane for each receiving shard. Only a window of them is in memory. A
 * lane that is full falls behind, and later reads its messages from the storage, so it holds up no other lane.
 *
 * OQ1. A batch for a shard begins with the oldest message that this shard has not confirmed, and skips none.
 * OQ2. A message leaves its lane, and then the storage, only after it is confirmed or its dead letter is committed.
 */
import { exponentialDelayMs } from "../../../../machines/state/exponential-delay.js";
import { unlessAborted } from "../../../base/async/abort.js";
import { pollPause } from "../../../base/async/sleep.js";
import { textOf } from "../../../base/mishaps.js";
import { pollAt } from "../../../base/time/manual-clock.js";
import type { StoredMessage } from "../../state/state.js";
import { readStorage, type ShardContext } from "../context.js";
import { decodeMessage, type EncodedMessage, isTooLarge } from "./messages.js";
import type { MessagePort } from "../ports.js";
import type { Step } from "../steps/steps.js";

export interface Numbered extends EncodedMessage {
  readonly sequence: number;
}

export interface OutboxPort extends MessagePort {
  add(step: Step): void;
  /** There are trims to commit. */
  onTrims(): void;
}

export interface QueueOptions {
  readonly kind: string;
  /** Names the sending shard to receivers. */
  readonly source: string;
  readonly retryDelayMaxMs?: number;
  onFailure(failures: number, thrown: unknown): void;
}

const BATCH_MESSAGES_MAX = 256;
const BATCH_BYTES_MAX = 262_144;
const PAGE_MESSAGES_MAX = 1_024;
const PAGE_BYTES_MAX = 262_144;
/** The lanes share this equally. Each holds at least one message. */
const WINDOW_BYTES = 524_288;
/** What a message takes in memory besides its data, roughly. */
const MESSAGE_BYTES = 200;
const MANUAL_RETRY_DELAY_MAX_MS = 86_400_000;
const RETRY_DELAY_MAX_MS = 30_000;
/** The id of a stored message that cannot be read. No actor has it. */
const UNREADABLE = "";

class Lane {
  readonly messages: Numbered[] = [];
  bytes = 0;
  /** Its messages after this number are only in the storage. Null if it has all that were routed. */
  behind: number | null = null;
  isSending = false;
  failures = 0;
  /** Why the last attempt failed, if it did. */
  reason: string | null = null;

  push(message: Numbered): void {
    this.messages.push(message);
    this.bytes += message.data.length + MESSAGE_BYTES;
  }

  remove(count: number): void {
    for (const { data } of this.messages.splice(0, count)) this.bytes -= data.length + MESSAGE_BYTES;
  }
}

export class OutboxQueue {
  /** The committed messages that are still to be confirmed. */
  size = 0;
  /** The storage holds no message up to this number. */
  trimmed = 0;
  readonly #context: ShardContext;
  readonly #port: OutboxPort;
  readonly #options: QueueOptions;
  readonly #lanes = new Map<number, Lane>();
  /** The first of the messages after `#routed`. */
  readonly #unrouted = new Lane();
  /** Each message up to this number was offered to its lane. */
  #routed = 0;
  /** The number of the last committed message. */
  #last = 0;
  #isLoading = false;
  #isRouting = false;
  /** Each is called once, when the queue has been loaded or a message has been settled. */
  readonly #waiters: (() => void)[] = [];

  constructor(context: ShardContext, port: OutboxPort, options: QueueOptions) {
    this.#context = context;
    this.#port = port;
    this.#options = options;
  }

  /** The number up to which messages may be removed from the storage (OQ2). */
  get settled(): number {
    let through = this.#routed;
    for (const { messages, behind } of this.#lanes.values()) {
      through = Math.min(through, (messages[0]?.sequence ?? Infinity) - 1, behind ?? Infinity);
    }
    return through;
  }

  /** Resolves when no message up to this number is left to deliver. */
  async deliveredThrough(sequence: number, signal: AbortSignal): Promise<void> {
    while (this.#isLoading || (this.size > 0 && this.settled < sequence))
      await unlessAborted(new Promise<void>((resolve) => this.#waiters.push(resolve)), signal);
  }

  /** Reads a page of the committed messages after this number. */
  async after(sequence: number): Promise<readonly Numbered[]> {
    if (sequence >= this.#last) return [];
    return (await this.#page(sequence, this.#last)).map((stored) => this.#restore(stored));
  }

  /** For each message of this sender that waits in memory behind a failed attempt, the reason. */
  failuresOf(id: string): readonly string[] {
    return [this.#unrouted, ...this.#lanes.values()].flatMap(({ messages, reason }) =>
      reason === null ? [] : messages.filter(({ data }) => decodeMessage(data)?.from.id === id).map(() => reason),
    );
  }

  /** Counts the messages of earlier owners, which go before those that this owner commits meanwhile (OQ1). */
  async load(through: number): Promise<void> {
    this.#isLoading = true;
    for (let after = 0; ;) {
      const page = await readStorage(this.#context, () => this.#page(after, through));
      if (page === null) return;
      if (page.length === 0) break;
      if (after === 0) for (const stored of page) this.#unrouted.push(this.#restore(stored));
      after = (page.at(-1) as StoredMessage).sequence;
      this.size += page.length;
      this.#last = Math.max(this.#last, after);
    }
    this.#isLoading = false;
    this.#wakeWaiters();
    await this.#route();
  }

  /** Takes a committed message. */
  add(message: Numbered): void {
    const unrouted = this.#unrouted;
    const isNext = !this.#isLoading && (unrouted.messages.at(-1)?.sequence ?? this.#routed) === this.#last;
    if (isNext && unrouted.bytes < WINDOW_BYTES) unrouted.push(message);
    this.#last = message.sequence;
    this.size++;
  }

  /** Starts to deliver what was added. */
  flush(): void {
    if (this.#routed < this.#last) void this.#route();
  }

  get #laneBytesMax(): number {
    return WINDOW_BYTES / this.#lanes.size;
  }

  /** Where the earliest of the lanes that are behind and half empty goes on. Infinity if there is none. */
  get #catchUpAfter(): number {
    let after = Infinity;
    for (const { behind, bytes } of this.#lanes.values()) {
      if (behind !== null && bytes <= this.#laneBytesMax / 2) after = Math.min(after, behind);
    }
    return after;
  }

  async #route(): Promise<void> {
    if (this.#isRouting || this.#isLoading) return;
    this.#isRouting = true;
    while (!this.#context.hasEnded && (this.#routed < this.#last || this.#catchUpAfter < Infinity)) {
      await this.#attempt(this.#unrouted, async () => {
        if (this.#routed < this.#last) await this.#routeNext();
        const after = this.#catchUpAfter;
        if (after < Infinity) await this.#catchUp(after);
      });
    }
    this.#isRouting = false;
  }

  async #routeNext(): Promise<void> {
    const unrouted = this.#unrouted;
    if (unrouted.messages.length === 0) {
      for (const message of await this.#read(this.#routed, this.#last)) unrouted.push(message);
    }
    const unreadable = unrouted.messages.findIndex(({ id }) => id === UNREADABLE);
    if (unreadable === 0) return await this.#giveUp(unrouted, 1, "the stored message cannot be read");
    const batch = unrouted.messages.slice(0, unreadable === -1 ? Infinity : unreadable);
    const shards = await this.#shardsOf(batch);
    for (const shard of shards) if (!this.#lanes.has(shard)) this.#lanes.set(shard, new Lane());
    for (const [place, message] of batch.entries()) {
      const lane = this.#lanes.get(shards[place] as number) as Lane;
      if (lane.behind === null) this.#offer(lane, message); // OQ1
      this.#routed = message.sequence;
    }
    unrouted.remove(batch.length);
    this.#startLanes();
  }

  /** Reads one page, for all lanes that go on within it. */
  async #catchUp(after: number): Promise<void> {
    const page = await this.#read(after, this.#routed);
    const end = page.at(-1)?.sequence ?? after;
    const readable = page.filter(({ id }) => id !== UNREADABLE);
    const shards = await this.#shardsOf(readable);
    const open = new Map(
      [...this.#lanes].filter(([, { behind }]) => behind !== null && behind >= after && behind < end),
    );
    for (const [place, message] of readable.entries()) {
      const shard = shards[place] as number;
      const lane = open.get(shard);
      if (lane !== undefined && message.sequence > (lane.behind ?? 0) && !this.#offer(lane, message))
        open.delete(shard);
    }
    for (const lane of open.values()) lane.behind = end === this.#routed ? null : end;
    this.#startLanes();
  }

  #offer(lane: Lane, message: Numbered): boolean {
    const hasRoom = lane.bytes < this.#laneBytesMax;
    if (hasRoom) lane.push(message);
    else lane.behind = message.sequence - 1;
    return hasRoom;
  }

  #shardsOf(messages: readonly Numbered[]): Promise<number[]> {
    return Promise.all(messages.map(({ id }) => this.#port.shardOf(this.#options.kind, id, this.#context.signal)));
  }

  /** Reads the first of the messages in a range that ends with a stored message. Empty if the shard has ended. */
  async #read(after: number, through: number): Promise<readonly Numbered[]> {
    const stored = await readStorage(this.#context, async () => {
      const page = await this.#page(after, through);
      if (page.length === 0) throw new Error("a committed message is missing from the outbox");
      return page;
    });
    return (stored ?? []).map((each) => this.#restore(each));
  }

  /** A read may show a commit in flight, which `through` leaves out. */
  async #page(after: number, through: number): Promise<readonly StoredMessage[]> {
    const limits = { limit: PAGE_MESSAGES_MAX, bytesMax: PAGE_BYTES_MAX };
    const page = await this.#context.store.messages({ box: "outbox", queue: this.#options.kind, after, ...limits });
    return page.filter(({ sequence }) => sequence <= through);
  }

  #restore({ sequence, data }: StoredMessage): Numbered {
    const message = decodeMessage(data);
    return {
      kind: this.#options.kind,
      id: message?.to.id ?? UNREADABLE,
      sentAtMs: message?.sentAtMs ?? 0,
      data,
      sequence,
    };
  }

  #startLanes(): void {
    for (const [shard, lane] of this.#lanes) if (!lane.isSending) void this.#send(shard, lane);
  }

  async #send(shard: number, lane: Lane): Promise<void> {
    lane.isSending = true;
    while (lane.messages.length > 0 && !this.#context.hasEnded) {
      await this.#attempt(lane, () => this.#sendBatch(shard, lane));
      if (lane.behind !== null) void this.#route();
    }
    lane.isSending = false;
    if (lane.behind !== null || this.#context.hasEnded) return;
    this.#lanes.delete(shard);
    this.#port.onTrims();
  }

  async #sendBatch(shard: number, lane: Lane): Promise<void> {
    const { kind, source } = this.#options;
    const messages = firstBatch(lane.messages).map(({ sequence, id, data }) => ({ sequence, id, data })); // OQ1
    try {
      const through = await this.#port.deliver(kind, shard, { source, messages }, this.#context.signal);
      const confirmed = messages.filter(({ sequence }) => sequence <= through).length;
      this.#settle(lane, confirmed);
    } catch (thrown) {
      if (!isTooLarge(thrown)) throw thrown;
      await this.#giveUp(lane, 1, `it is too large to be delivered: ${textOf(thrown)}`);
    }
  }

  /** After a failure, it gives up the messages whose time is over, and backs off. */
  async #attempt(lane: Lane, attempt: () => Promise<void>): Promise<void> {
    const { kind, clock, signal, random } = this.#context;
    try {
      await attempt();
      lane.failures = 0;
      lane.reason = null;
    } catch (thrown) {
      if (signal.aborted) return;
      lane.reason = textOf(thrown);
      this.#options.onFailure(++lane.failures, thrown);
      const { deliveryTimeoutMs } = kind.settings;
      const kept = lane.messages.findIndex(({ sentAtMs }) => clock.wallNow() < sentAtMs + deliveryTimeoutMs);
      const late = kept === -1 ? lane.messages.length : kept;
      const reason = `its delivery was not confirmed within ${deliveryTimeoutMs} ms: ${lane.reason}`;
      if (late > 0) await this.#giveUp(lane, late, reason);
      if (late > 0 && lane.messages.length === 0) return;
      const { retryDelayMaxMs = RETRY_DELAY_MAX_MS } = this.#options;
      // A manual clock tries ever more rarely, so that a day does not take thousands of attempts.
      const expiresAtMs = (lane.messages[0]?.sentAtMs ?? Infinity) + deliveryTimeoutMs;
      const delayMs = exponentialDelayMs(50, MANUAL_RETRY_DELAY_MAX_MS, lane.failures);
      pollAt(clock, Math.min(expiresAtMs, clock.wallNow() + delayMs));
      await pollPause(clock, exponentialDelayMs(50, retryDelayMaxMs, lane.failures) * (1 - random() / 4), signal);
    }
  }

  /** Waits for the commit: once a later message is delivered, the receiver would confirm these without having them (OQ2). */
  async #giveUp(lane: Lane, count: number, reason: string): Promise<void> {
    if (this.#context.hasEnded) return;
    const messages = lane.messages.slice(0, count);
    const committed = messages.map(({ id, data, sequence }) => {
      const deadLetters = [{ id: id || "?", data, reason, key: `out-${sequence}` }];
      return new Promise<void>((done) => this.#port.add({ owner: undefined, deadLetters, done, abandoned: done }));
    });
    await Promise.all(committed);
    if (lane === this.#unrouted) this.#routed = (messages.at(-1) as Numbered).sequence;
    this.#settle(lane, count);
  }

  #settle(lane: Lane, count: number): void {
    lane.remove(count);
    this.size -= count;
    this.#port.onTrims();
    this.#wakeWaiters();
  }

  #wakeWaiters(): void {
    while (this.#waiters.length > 0) this.#waiters.pop()?.();
  }
}

function firstBatch(lane: readonly Numbered[]): readonly Numbered[] {
  let bytes = 0;
  const first = lane.slice(0, BATCH_MESSAGES_MAX);
  return first.filter(({ id, data }, place) => (bytes += id.length + data.length) <= BATCH_BYTES_MAX || place === 0);
}
