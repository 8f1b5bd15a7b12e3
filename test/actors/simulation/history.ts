/**
 * What the storage has really committed, whatever the hosts were told. Each commit is checked as it takes effect.
 *
 * A commit that deletes an actor may also hold its last steps, which no row then shows. The checks allow for such steps.
 */
import { isDeepStrictEqual } from "node:util";
import type { ActorView } from "../../../src/actors.js";
import { decodeMessage, toDeadLetter } from "../../../src/actors/shard/messages/messages.js";
import { type ActorRecord, fromRow } from "../../../src/actors/shard/steps/record.js";
import { viewOf } from "../../../src/actors/shard/views.js";
import type { Commit, DeadLetter, StoredActor } from "../../../src/actors/state/state.js";
import { type Applied, type Entry, messagesOf, nameOf, type RecorderContext, type RecorderEvent } from "./events.js";
import type { Invariant, Journal, Problem } from "./journal.js";
import { MessagesInFlight } from "./messages.js";
import { Reference } from "./reference.js";

export interface StoredHistory {
  readonly life: string;
  row: StoredActor;
  wasPaused: boolean;
  readonly log: Entry[];
  readonly reference: Reference;
}

/** The host that wrote a commit. */
export interface Writer {
  readonly name: string;
  readonly version: number;
  wallNow(): number;
}

/** What was stored under an id when a call began. */
export interface Mark {
  readonly life: string | undefined;
  readonly revision: number;
  readonly deletions: number;
  readonly restarts: number;
}

export interface HistoryOptions {
  readonly doneMs: number | undefined;
  /** The transport's limit. A larger message may become a dead letter. */
  readonly maxPayloadBytes: number;
}

interface Written {
  readonly record: ActorRecord;
  readonly row: StoredActor;
  readonly view: ActorView;
  readonly context: RecorderContext;
}

const REPEATED: Partial<Record<Entry["type"], Invariant>> = {
  alarm: "timers",
  reminder: "timers",
  progress: "timers",
  result: "invocations",
  report: "invocations",
  message: "messages",
};

export class History {
  readonly actors = new Map<string, StoredHistory>();
  /** The number of each committed event in the order of the commits, by name. */
  readonly places = new Map<string, number>();
  /** The committed idempotency keys. The key of a creation, a deletion or a `finish` begins with that word. */
  readonly keys = new Set<string>();
  /** The `op`s of the messages that were given up. */
  readonly deadLetters = new Set<string>();
  /** The names of the events that the database has lost. They may have been applied again since. */
  readonly lost = new Set<string>();
  /** The deleted actors by their life: the last stored log, and how many deletions of the id came before. */
  readonly #deleted = new Map<string, { readonly log: readonly Entry[]; readonly number: number }>();
  readonly #deletions = new Map<string, number>();
  readonly #journal: Journal;
  readonly #doneMs: number | undefined;
  readonly #maxPayloadBytes: number;
  #messages: MessagesInFlight;
  #restarts = 0;

  constructor(journal: Journal, { doneMs, maxPayloadBytes }: HistoryOptions) {
    this.#maxPayloadBytes = maxPayloadBytes;
    this.#journal = journal;
    this.#doneMs = doneMs;
    this.#messages = new MessagesInFlight(journal);
  }

  committed(commit: Commit, writer: Writer): void {
    const { actors = [], keys = [], messages = [], deadLetters = [] } = commit;
    const rows = new Map(actors.map((row) => [row.id, writtenOf(row)]));
    const deleted = this.#deletedBy(commit, rows);
    for (const { key } of keys) this.keys.add(key);
    for (const id of deleted) this.#delete(id, commit, rows.get(id), writer);
    for (const message of messages.filter(({ box }) => box === "outbox").map(({ data }) => decodeMessage(data))) {
      if (message === null || !deleted.has(message.from.id)) continue;
      this.#messages.sent(message.from.id, message.to.id, (message.event as RecorderEvent).op);
    }
    const absent = new Set(deadLetters.filter(({ id }) => !this.actors.has(id)));
    for (const written of rows.values()) this.#stored(written, writer, deleted.has(written.row.id));
    for (const message of messages.filter(({ box }) => box === "parked").map(({ data }) => decodeMessage(data))) {
      if (message !== null) this.#messages.parked(message.from.id, message.to.id, (message.event as RecorderEvent).op);
    }
    for (const letter of deadLetters) this.#givenUp(letter, absent.has(letter));
  }

  /** The database has restarted, and holds only these commits. */
  restart(kept: readonly { readonly commit: Commit; readonly writer: Writer }[]): void {
    const before = [...this.places.keys()];
    for (const each of [this.actors, this.places, this.keys, this.deadLetters, this.#deleted, this.#deletions])
      each.clear();
    this.#messages = new MessagesInFlight(this.#journal);
    this.#restarts++;
    for (const { commit, writer } of kept) this.committed(commit, writer);
    for (const name of before) if (!this.places.has(name)) this.lost.add(name);
  }

  /** If so, the answer to a call may come from a commit that is lost. */
  hasRestartedSince({ restarts }: Mark): boolean {
    return this.#restarts > restarts;
  }

  mark(id: string): Mark {
    const stored = this.actors.get(id);
    const deletions = this.#deletions.get(id) ?? 0;
    return { life: stored?.life, revision: stored?.row.revision ?? 0, deletions, restarts: this.#restarts };
  }

  wasDeletedSince(id: string, deletions: number): boolean {
    return (this.#deletions.get(id) ?? 0) > deletions;
  }

  mayBeCommitted({ event, life }: Applied): boolean {
    return this.places.has(nameOf(event)) || this.lost.has(nameOf(event)) || this.#deleted.has(life);
  }

  /** Checks that a caller's or watcher's view was committed, and is no older than the mark. */
  checkView(view: ActorView, what: string, mark: Mark): void {
    if (this.hasRestartedSince(mark)) return;
    const { log, life } = view.context as RecorderContext;
    const deleted = this.#deleted.get(life);
    if (!this.#isCommitted(view, life, log)) {
      this.#journal.violated("commit-first", `${what} shows revision ${view.revision}, which was not committed`);
    } else if (deleted !== undefined && deleted.number < mark.deletions) {
      this.#journal.violated("deletion", `${what} shows an actor that was deleted before the call`);
    } else if (life === mark.life && view.revision < mark.revision) {
      this.#journal.violated("linearizable", `${what} shows revision ${view.revision} after ${mark.revision}`);
    }
  }

  /** Something that still has to happen without any call, or null. An actor that is too new for `version` waits. */
  unfinished(version = Infinity): Problem {
    const isTooNew = (id: string): boolean => Number(this.actors.get(id)?.row.version) > version;
    for (const [id, { row, reference }] of this.actors) {
      if (isTooNew(id)) continue;
      if (row.status === "done" && this.#doneMs !== undefined) return ["retention", `${id} is kept beyond doneMs`];
      if (row.status !== "active") continue;
      const [timer] = reference.timers.keys();
      if (timer !== undefined) return ["timers", `the timer of ${timer} in ${id} does not fire`];
      const [job] = reference.jobs.keys();
      if (job !== undefined) return ["invocations", `the invocation of ${job} in ${id} does not end`];
    }
    const missing = this.#messages.missing((id) => isTooNew(id) || this.actors.get(id)?.row.status === "paused");
    return missing === null ? null : ["messages", missing];
  }

  #isCommitted({ id, revision }: ActorView, life: string, log: readonly Entry[]): boolean {
    const deleted = this.#deleted.get(life);
    if (deleted !== undefined) return startsWith(deleted.log, log) || startsWith(log, deleted.log);
    const stored = this.actors.get(id);
    return stored?.life === life && revision <= stored.row.revision && startsWith(stored.log, log);
  }

  /** The same commit may create the id again, and so replace the row instead of deleting it. */
  #deletedBy({ deletions = [], keys = [] }: Commit, rows: ReadonlyMap<string, Written>): ReadonlySet<string> {
    const ids = new Set(deletions);
    for (const [id, { context }] of rows) if (context.life !== (this.actors.get(id)?.life ?? context.life)) ids.add(id);
    for (const { id, key } of keys) {
      if (key.startsWith("delete") || (key.startsWith("finish") && rows.get(id)?.row.status !== "done")) ids.add(id);
    }
    return ids;
  }

  #delete(id: string, commit: Commit, next: Written | undefined, writer: Writer): void {
    const stored = this.actors.get(id);
    const keys = (commit.keys ?? []).filter((each) => each.id === id).map(({ key }) => key);
    const number = this.#deletions.get(id) ?? 0;
    this.#journal.note(`${writer.name} deleted ${id}`);
    if (!keys.some((key) => key.startsWith("delete"))) this.#checkExpiry(id, keys, writer);
    else if (next === undefined && commit.deletions?.includes(id) !== true) {
      this.#journal.violated("deletion", `${id} was deleted, and its row is kept`);
    }
    // An actor that was paused by a failure, and has not been resumed, cannot have applied its parked messages.
    const record = stored !== undefined && keys.length === 1 ? fromRow(stored.row) : null;
    const wasPaused = record !== null && record.pause !== null && record.pause.cause !== "snapshot";
    if (wasPaused) this.#checkParked(record, commit);
    for (const life of keys.filter((key) => key.startsWith("create") && key !== next?.context.life)) {
      this.#deleted.set(life, { log: [], number });
    }
    if (stored !== undefined) this.#deleted.set(stored.life, { log: stored.log, number });
    this.actors.delete(id);
    this.#deletions.set(id, number + 1);
    this.#messages.receiverDeleted(id, wasPaused);
  }

  /** Without a call to `delete`, only `retention.doneMs` may remove an actor. */
  #checkExpiry(id: string, keys: readonly string[], writer: Writer): void {
    const row = this.actors.get(id)?.row;
    const isFinishing = keys.some((key) => key.startsWith("finish"));
    if (this.#doneMs === undefined || (row?.status !== "done" && !isFinishing)) {
      return this.#journal.violated("deletion", `${id} was removed, although no caller deleted it`);
    }
    const earlyMs = row?.status === "done" ? row.updatedAtMs + this.#doneMs - writer.wallNow() : 0;
    if (earlyMs > 0) this.#journal.violated("retention", `${id} was removed ${earlyMs} ms before its doneMs were over`);
  }

  #checkParked({ id, parked }: ActorRecord, { deadLetters = [] }: Commit): void {
    if (parked.every((data) => deadLetters.some((letter) => Buffer.compare(letter.data, data) === 0))) return;
    this.#journal.violated("messages", `a parked message of ${id} was dropped with it, and is no dead letter`);
  }

  /** The messages of a sender that the commit also deleted are known from the outbox already. */
  #stored({ row, record, view, context }: Written, writer: Writer, areMessagesKnown: boolean): void {
    const { id } = row;
    const { log, life, ballast } = context;
    if (this.#deleted.has(life)) return this.#journal.violated("deletion", `${id} was stored after its deletion`);
    const before = this.actors.get(id);
    const stored = before ?? {
      life,
      row,
      wasPaused: false,
      log: [],
      reference: new Reference({ id, life, ballast }, this.#journal),
    };
    const added = log.slice(stored.log.length);
    const names = added.map(nameOf).join(", ");
    this.#journal.note(`${writer.name} stored ${id} at revision ${row.revision}, ${row.status}: ${names}`);
    if (!startsWith(log, stored.log) || row.revision < (before?.row.revision ?? 1) + added.length) {
      return this.#journal.violated("one-history", `revision ${row.revision} of ${id} does not continue its history`);
    }
    if (Number(stored.row.version) > Math.min(writer.version, Number(row.version)) && !onlyParks(stored.row, record)) {
      this.#journal.violated("contained-failure", `${writer.name} overwrote version ${stored.row.version} of ${id}`);
    }
    stored.row = row;
    stored.wasPaused ||= row.status === "paused";
    this.actors.set(id, stored);
    for (const entry of added) {
      this.#applied(stored, entry);
      if (entry.type === "message") this.#messages.applied(entry.other ?? "", id, entry.op);
      if (areMessagesKnown) continue;
      for (const { op } of messagesOf(entry, id)) this.#messages.sent(id, entry.other ?? "", op);
    }
    this.#compare(view, stored.reference);
    this.#checkFailures(record);
  }

  /** Load, a stop and a move are no failures of a timer, a message or an invocation. */
  #checkFailures({ id, retries }: ActorRecord): void {
    for (const { error, failures, isStarted } of retries) {
      // Such an entry only counts the restarts of an invocation.
      if (failures === 0 && isStarted) continue;
      if (!error.message.startsWith("injected")) this.#journal.violated("no-false-failure", `${id}: ${error.message}`);
    }
  }

  #applied({ log, reference }: StoredHistory, entry: Entry): void {
    const name = nameOf(entry);
    if (this.places.has(name))
      this.#journal.violated(REPEATED[entry.type] ?? "once-per-key", `${name} was applied twice`);
    if (entry.type === "fail" || entry.type === "bloat")
      this.#journal.violated("contained-failure", `${name} failed, and was stored`);
    this.places.set(name, this.places.size);
    log.push(entry);
    reference.apply(entry);
  }

  #compare({ id, value, context, version }: ActorView, { snapshot }: Reference): void {
    const expected = JSON.stringify(snapshot.value).replace("armed", version === "1" ? "armed" : "set");
    // A view may leave out fields that are undefined. `blankFields` tells whether the machine saw them.
    const isSame = isDeepStrictEqual({ ...context, blank: null }, { ...snapshot.context, blank: null });
    if (isDeepStrictEqual(value, JSON.parse(expected)) && isSame) return;
    this.#journal.violated("plain-xstate", `${id} is stored in ${JSON.stringify(value)}, and XState is in ${expected}`);
  }

  /** `wasAbsent` if the receiver did not exist before the commit, or was deleted by it. */
  #givenUp(letter: DeadLetter, wasAbsent: boolean): void {
    const { from, to, event, reason } = toDeadLetter(letter);
    const { op } = event as RecorderEvent;
    this.#journal.note(`message ${op} is a dead letter: ${reason}`);
    const isOrphan = this.#messages.givenUp(from.id, to.id, op);
    this.deadLetters.add(op);
    if (letter.data.length > this.#maxPayloadBytes) return;
    if (wasAbsent || isOrphan || this.actors.get(to.id)?.row.status === "done") return;
    this.#journal.violated("messages", `message ${op} was given up: ${reason}`);
  }
}

function writtenOf(row: StoredActor): Written {
  const record = fromRow(row);
  const view = viewOf(record);
  return { row, record, view, context: view.context as RecorderContext };
}

/** Whether a record differs from the row at most by further parked messages. */
function onlyParks(row: StoredActor, record: ActorRecord): boolean {
  const essence = ({ version, revision, snapshot, pause, retries }: ActorRecord): unknown => [
    version,
    revision,
    [...snapshot],
    pause,
    retries,
  ];
  return isDeepStrictEqual(essence(fromRow(row)), essence(record));
}

function startsWith(log: readonly Entry[], start: readonly Entry[]): boolean {
  return start.every(({ type, op, atMs }, at) => log[at]?.op === op && log[at].type === type && log[at].atMs === atMs);
}
