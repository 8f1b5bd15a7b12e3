/** Turns a group of steps into one commit, and decides how many steps fit into it. */
import { shortened } from "../../../base/mishaps.js";
import type { HistoryChanges } from "../../state/history.js";
import type {
  ActorKey,
  Commit,
  DeadLetter,
  QueueTrim,
  StoredActor,
  StoredKey,
  StoredMessage,
} from "../../state/state.js";
import { ANSWERS, answersMsOf, messagesOf } from "../answers/answer-expiry.js";
import { type ShardContext, wholeNowMs } from "../context.js";
import { deletionKey } from "./deletion-key.js";
import { keptMsOf } from "./generated-key.js";
import { historyChangesOf, historyDeletionsOf } from "../history/history-recorder.js";
import {
  type EncodedMessage,
  peekMessage,
  postTimeOf,
  type Undeliverable,
  withoutMarks,
} from "../messages/messages.js";
import type { Numbered } from "../messages/outbox-queue.js";
import type { ShardMessageOutbox } from "../messages/outbox.js";
import { storePosition } from "../messages/overflow.js";
import { type ActorRecord, toRow } from "./record.js";
import { Revision } from "./revision.js";
import type { OverflowChange, Step, StepOwner } from "./steps.js";

/** The counter that numbers a shard's dead letters. */
export const DEAD_LETTERS = "deadLetters";

/** What a row, key or message takes besides its content, roughly. */
const ENTRY_BYTES = 256;

export interface CommitPort {
  readonly outbox: ShardMessageOutbox;
  /** Returns the number of the next dead letter. */
  nextDeadLetter(): number;
  /** Returns the number of the next entry among the stored answers. */
  nextAnswer(): number;
}

export class StepCommit implements Commit {
  readonly actors: StoredActor[] = [];
  readonly deletions: string[] = [];
  readonly keys: StoredKey[] = [];
  readonly freedKeys: ActorKey[] = [];
  readonly counters = new Map<string, number>();
  readonly deadLetters: DeadLetter[] = [];
  readonly messages: StoredMessage[] = [];
  readonly trims: QueueTrim[] = [];
  readonly history: HistoryChanges | undefined;
  /** The messages as the outbox takes them after the commit. */
  readonly numbered: readonly Numbered[];

  constructor(context: ShardContext, port: CommitPort, steps: readonly Step[]) {
    const { doneMs, keysMs, deadLettersMs, keepsFormerHistory = false } = context.kind.settings;
    const nowMs = wholeNowMs(context);
    const records = new Map<string, ActorRecord | null>();
    const outgoing: EncodedMessage[] = [];
    for (const { owner, record, key, input, overflow, answer, trims, messages = [], deadLetters = [] } of steps) {
      for (const letter of deadLetters) {
        this.#addDeadLetter(port, letter, nowMs, Math.ceil(nowMs + deadLettersMs));
        this.#freeKeyOf(letter, nowMs - keysMs);
      }
      if (answer !== undefined) {
        const sequence = port.nextAnswer();
        this.counters.set(ANSWERS, sequence);
        this.messages.push(...messagesOf(answer, sequence, Math.ceil(nowMs + answersMsOf({ keysMs }))));
      }
      if (trims !== undefined) for (const trim of trims) this.#addTrim(trim);
      if (owner === undefined) continue;
      if (record !== undefined) records.set(owner.id, record);
      if (key !== undefined) {
        const expiresAtMs = Math.ceil(nowMs + keptMsOf(key, keysMs));
        this.keys.push({ id: owner.id, key, expiresAtMs });
        if (input?.type === "delete") this.keys.push({ id: owner.id, key: deletionKey(key), expiresAtMs });
      }
      if (input?.type === "message") this.counters.set(input.counter, input.sequence);
      if (overflow !== undefined) this.#addOverflow(owner.id, overflow);
      for (const message of messages) outgoing.push(message);
    }
    records.forEach((record, id) => {
      if (record === null) this.deletions.push(id);
      else this.actors.push(toRow(record, Revision.storedWakeOf(record, doneMs)));
    });
    context.filterMarks.addTo(this.counters, nowMs, this.actors.length > 0);
    this.numbered = port.outbox.number(outgoing, this.counters);
    for (const { kind, sequence, data } of this.numbered)
      this.messages.push({ box: "outbox", queue: kind, sequence, data });
    this.trims.push(...port.outbox.trims());
    if (context.recorder !== undefined) this.history = historyChangesOf(steps);
    else if (context.store.history !== undefined && !keepsFormerHistory) this.history = historyDeletionsOf(steps);
  }

  #addOverflow(id: string, { position, appended, isTrimmed }: OverflowChange): void {
    storePosition(this.counters, id, position);
    if (appended !== undefined)
      this.messages.push({ box: "parked", queue: id, sequence: position.last, data: appended });
    if (isTrimmed === true) this.#addTrim({ box: "parked", queue: id, through: position.taken });
  }

  #addTrim(trim: QueueTrim): void {
    const earlier = this.trims.findIndex(({ box, queue }) => queue === trim.queue && box === trim.box);
    if (earlier === -1) this.trims.push(trim);
    else if (trim.through >= (this.trims[earlier] as QueueTrim).through) this.trims[earlier] = trim;
  }

  /** The key of a post from before `expiredMs` may have expired, and be another call's by now. */
  #freeKeyOf({ id, data }: Undeliverable, expiredMs: number): void {
    const message = peekMessage(withoutMarks(data));
    const isHeld = typeof message?.key === "string" && (postTimeOf(message) ?? -Infinity) > expiredMs;
    if (isHeld) this.freedKeys.push({ id, key: message.key });
  }

  #addDeadLetter(port: CommitPort, letter: Undeliverable, atMs: number, expiresAtMs: number): void {
    const { id, data, reason } = letter;
    let { key } = letter;
    if (key === undefined) {
      const number = port.nextDeadLetter();
      this.counters.set(DEAD_LETTERS, number);
      key = `in-${number}`;
    }
    this.deadLetters.push({ key, id, data, reason: shortened(reason), atMs, expiresAtMs });
  }
}

/** How many of the first steps fit into one commit; at least one. An actor's row counts once, with its latest size. */
export function countFitting(steps: readonly Step[], stepsMax: number, bytesMax: number): number {
  if (steps.length === 1) return 1;
  const sizes = new Map<StepOwner | undefined, number>();
  let bytes = 0;
  let count = 0;
  let fitting = 0;
  for (const { owner, record, key, entry, overflow, answer, isJoined, messages = [], deadLetters = [] } of steps) {
    if (record !== undefined && record !== null) {
      const size = bytesOf(record);
      bytes += size - (sizes.get(owner) ?? 0);
      sizes.set(owner, size);
    }
    const idBytes = 3 * (owner?.id.length ?? 0) + ENTRY_BYTES / 4;
    if (key !== undefined) bytes += 3 * key.length + idBytes;
    if (entry !== undefined || record === null) bytes += (entry?.bytes ?? 0) + 2 * idBytes;
    if (overflow !== undefined) bytes += (overflow.appended?.length ?? 0) + 4 * idBytes;
    if (answer !== undefined) bytes += answer.data.length + 2 * ENTRY_BYTES;
    for (const { data } of messages) bytes += data.length + ENTRY_BYTES;
    for (const { data, reason } of deadLetters) bytes += data.length + reason.length + idBytes + ENTRY_BYTES;
    if (fitting > 0 && (count >= stepsMax || bytes > bytesMax)) return fitting;
    count++;
    if (isJoined !== true) fitting = count;
  }
  return count;
}

function bytesOf({ id, snapshot, parked, recent, retries, index, handoffs }: ActorRecord): number {
  let bytes = 3 * id.length + snapshot.length + recent.bytes.length + ENTRY_BYTES * (1 + 2 * retries.length);
  for (const { name } of handoffs) bytes += 3 * name.length + ENTRY_BYTES / 2;
  for (const data of parked) bytes += data.length;
  for (const name in index) bytes += name.length + String(index[name]).length;
  return bytes;
}
