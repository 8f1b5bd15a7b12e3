/**
 * Deletes stored answers after their keys have expired. A storage cannot search its queues, so one further queue lists all entries
 * of the shard in the order of their commits, each with the number that it has in its key's queue.
 */
import { decodePayload, encodePayload } from "../../../tree/protocol/payloads/payload.js";
import type { QueueTrim, StoredMessage } from "../../state/state.js";
import { readStorage, type ShardContext, wholeNowMs } from "../context.js";
import { WallAlarm } from "../residents/wall-alarm.js";
import type { QueuedAnswer, Step } from "../steps/steps.js";

/** The counter that numbers a shard's entries. */
export const ANSWERS = "answers";

const EXPIRY = { box: "answers", queue: "expiry" } as const;
const INTERVAL_MS = 60_000;
const BATCH = 500;

type ExpiryRow = readonly [expiresAtMs: number, queue: string];

/** An idle shard purges its keys only once an hour, and a key must not outlast its reply. */
export function answersMsOf({ keysMs }: { readonly keysMs: number }): number {
  return keysMs + Math.min(keysMs, 3_600_000) + 2 * INTERVAL_MS;
}

/** Returns the two messages that store an entry. */
export function messagesOf({ queue, data }: QueuedAnswer, sequence: number, expiresAtMs: number): StoredMessage[] {
  const row: ExpiryRow = [expiresAtMs, queue];
  return [
    { box: "answers", queue, sequence, data },
    { ...EXPIRY, sequence, data: new Uint8Array(encodePayload(row, "the expiry")) },
  ];
}

export class AnswerExpiry {
  readonly #context: ShardContext;
  readonly #add: (step: Step) => void;
  readonly #alarm: WallAlarm;

  constructor(context: ShardContext, add: (step: Step) => void) {
    this.#context = context;
    this.#add = add;
    this.#alarm = new WallAlarm(context.clock, () => void this.#sweep(), { checkMs: INTERVAL_MS, isChore: true });
    if (context.store.counters.has(ANSWERS)) this.#sweepBy(0);
  }

  /** Call it after the commit of an entry. */
  stored(): void {
    this.#sweepBy(wholeNowMs(this.#context) + answersMsOf(this.#context.kind.settings));
  }

  stop(): void {
    this.#alarm.clear();
  }

  #sweepBy(atMs: number): void {
    if (!this.#context.hasEnded) this.#alarm.setBy(Math.max(atMs, wholeNowMs(this.#context) + INTERVAL_MS));
  }

  async #sweep(): Promise<void> {
    const context = this.#context;
    const page = await readStorage(context, () => context.store.messages({ ...EXPIRY, limit: BATCH }));
    const nowMs = wholeNowMs(context);
    const throughByQueue = new Map<string, number>();
    for (const { sequence, data } of page ?? []) {
      const [expiresAtMs, queue] = decodePayload(data, "the expiry") as ExpiryRow;
      if (expiresAtMs > nowMs) {
        this.#sweepBy(expiresAtMs);
        break;
      }
      throughByQueue.set(queue, sequence).set(EXPIRY.queue, sequence);
    }
    if (throughByQueue.size === 0) return;
    const trims = Array.from(throughByQueue, ([queue, through]): QueueTrim => ({ box: "answers", queue, through }));
    this.#add({ owner: undefined, trims, done: () => void this.#sweep() });
  }
}
