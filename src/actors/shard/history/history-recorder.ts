/**
 * Makes the history entries of a shard's steps. An entry travels with its step, so both are committed or rolled back
 * together.
 *
 * AHI1. Each revision has one entry. What is wrong with an event never fails its step: the entry then has only the type.
 * AHI2. An entry is encoded when its step is taken, before later steps can change the event's objects.
 */
import type { AnyEventObject } from "xstate";
import { shortened } from "../../../base/mishaps.js";
import type { Logger } from "../../../tree/node/options/options.js";
import type { Clock } from "../../../base/time/clock.js";
import type { HistorySettings } from "../../kind/history.js";
import type { HistoryChanges, StoredEntry } from "../../state/history.js";
import { encodeEvent, type Omission } from "./history-event.js";
import type { ShardOptions } from "../ports.js";
import type { ActorRecord } from "../steps/record.js";
import { Revision } from "../steps/revision.js";
import type { Cause, Change, Step } from "../steps/steps.js";

const DELETION: Cause = { source: "runtime", event: { type: "deleted" } };
const WARNING_GAP_MS = 60_000;

/** What `redact` threw is not logged, because it may quote the secret that `redact` was to remove. */
const PROBLEMS: Readonly<Partial<Record<Omission, string>>> = {
  redactFailed: "history.redact threw, or returned neither an event nor null",
  tooLarge: "it is larger than history.eventBytesMax, or than the storage allows",
  notStorable: "it has a value that cannot be stored, such as a function; history.redact can remove that",
};

export class HistoryRecorder {
  readonly #kind: string;
  readonly #settings: HistorySettings;
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #warnedAtMs = new Map<Omission, number>();

  constructor({ kind, valueBytesMax, clock, logger }: ShardOptions, settings: HistorySettings) {
    this.#kind = kind.name;
    this.#settings = settings;
    this.#bytesMax = Math.min(settings.eventBytesMax, Math.floor(valueBytesMax / 3));
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Returns the change with what it does to the history (AHI2). `before` is the actor before the change. */
  record(before: ActorRecord | null, change: Change): Change {
    const { record, cause, isHandled } = change;
    if (record === null && before !== null) return { ...change, entry: this.#deletionEntry(before) };
    if (record === null || record === undefined || cause === undefined) return change;
    const entry = this.#entry(record, cause, record.revision, record.updatedAtMs);
    return { ...change, entry: isHandled === undefined ? entry : { ...entry, isHandled } };
  }

  #deletionEntry(last: ActorRecord): StoredEntry | null {
    if (!this.#settings.keepAfterDelete) return null;
    return this.#entry(last, DELETION, last.revision + 1, Math.floor(this.#clock.wallNow()));
  }

  #entry(record: ActorRecord, { source, event: given }: Cause, revision: number, atMs: number): StoredEntry {
    const { id, incarnation, version } = record;
    const { redact } = this.#settings;
    const redactOwn = redact && ((event: AnyEventObject): unknown => redact(event, { id, source }));
    const { event, exactEvent, omitted, bytes: eventBytes } = encodeEvent(given, redactOwn, this.#bytesMax); // AHI1
    if (omitted !== null) this.#warn(id, given.type, omitted);
    const value = JSON.stringify(Revision.stateOf(record));
    const bytes = eventBytes + Buffer.byteLength(value);
    return { id, incarnation, revision, atMs, source, version, value, event, exactEvent, omitted, bytes };
  }

  #warn(id: string, type: string, reason: Omission): void {
    const [problem, nowMs] = [PROBLEMS[reason], this.#clock.now()];
    if (problem === undefined || nowMs < (this.#warnedAtMs.get(reason) ?? -Infinity) + WARNING_GAP_MS) return;
    this.#warnedAtMs.set(reason, nowMs);
    const text = `the history has only the type of the event ${shortened(type, 100)}: ${problem}`;
    this.#logger.warn({ event: "actor.historyEventOmitted", kind: this.#kind, id, reason }, text);
  }
}

/** Returns what a group of steps does to histories, if anything. A deletion also removes the group's earlier entries. */
export function historyChangesOf(steps: readonly Step[]): HistoryChanges | undefined {
  const deletions = new Set<string>();
  const entries: StoredEntry[] = [];
  for (const { owner, entry } of steps.toReversed()) {
    if (owner === undefined || entry === undefined) continue;
    if (entry === null) deletions.add(owner.id);
    else if (!deletions.has(owner.id)) entries.push(entry);
  }
  if (deletions.size === 0 && entries.length === 0) return undefined;
  return { deletions: [...deletions], entries: entries.toReversed() };
}

/** For a kind without `history`, whose actors may have entries from the time when it had that option. */
export function historyDeletionsOf(steps: readonly Step[]): HistoryChanges | undefined {
  const deletions: string[] = [];
  for (const { owner, record } of steps) if (record === null && owner !== undefined) deletions.push(owner.id);
  return deletions.length === 0 ? undefined : { deletions: [...new Set(deletions)], entries: [] };
}
