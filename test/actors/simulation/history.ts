/**
 * What the storage has really committed, whatever the hosts were told. Each commit is checked as it takes effect.
 *
 * A commit that deletes an actor may also hold its last steps, which no row then shows. The checks allow for such steps.
 */
import { isDeepStrictEqual } from "node:util";
import type { ActorView } from "../../../src/actors.js";
import { decodeMessage, toDeadLetter } from "../../../src/actors/shard/messages.js";
import { type ActorRecord, fromRow } from "../../../src/actors/shard/record.js";
import { viewOf } from "../../../src/actors/shard/views.js";
import type { Commit, DeadLetter, StoredActor } from "../../../src/actors/state/state.js";
import type { Invariant, Journal } from "./journal.js";
import { type Applied, type Entry, messagesOf, nameOf, type RecorderContext, type RecorderEvent } from "./machine.js";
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
}

interface Written {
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
  /** The deleted actors by their life: the last stored log, and how many deletions of the id came before. */
  readonly #deleted = new Map<string, { readonly log: readonly Entry[]; readonly number: number }>();
  readonly #deletions = new Map<string, number>();
  readonly #messages: MessagesInFlight;
  readonly #journal: Journal;
  readonly #doneMs: number | undefined;

  constructor(journal: Journal, doneMs: number | undefined) {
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
    for (const message of messages.map(({ data }) => decodeMessage(data))) {
      if (message === null || !deleted.has(message.from.id)) continue;
      this.#messages.sent(message.from.id, message.to.id, (message.event as RecorderEvent).op);
    }
    const absent = new Set(deadLetters.filter(({ id }) => !this.actors.has(id)));
    for (const written of rows.values()) this.#stored(written, writer, deleted.has(written.row.id));
    for (const letter of deadLetters) this.#givenUp(letter, absent.has(letter));
  }

  mark(id: string): Mark {
    const stored = this.actors.get(id);
    return { life: stored?.life, revision: stored?.row.revision ?? 0, deletions: this.#deletions.get(id) ?? 0 };
  }

  wasDeletedSince(id: string, deletions: number): boolean {
    return (this.#deletions.get(id) ?? 0) > deletions;
  }

  mayBeCommitted({ event, life }: Applied): boolean {
    return this.places.has(nameOf(event)) || this.#deleted.has(life);
  }

  /** Checks that a caller's or watcher's view was committed, and is no older than the mark. */
  checkView(view: ActorView, what: string, mark: Mark): void {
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

  /** Something that still has to happen without any call, or null. */
  unfinished(): readonly [Invariant, string] | null {
    for (const [id, { row, reference }] of this.actors) {
      if (row.status === "done" && this.#doneMs !== undefined) return ["retention", `${id} is kept beyond doneMs`];
      if (row.status !== "active") continue;
      const [timer] = reference.timers.keys();
      if (timer !== undefined) return ["timers", `the timer of ${timer} in ${id} does not fire`];
      const [job] = reference.jobs.keys();
      if (job !== undefined) return ["invocations", `the invocation of ${job} in ${id} does not end`];
    }
    const missing = this.#messages.missing((id) => this.actors.get(id)?.row.status === "paused");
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
    if (stored !== undefined && keys.length === 1) this.#checkParked(fromRow(stored.row), commit);
    for (const life of keys.filter((key) => key.startsWith("create") && key !== next?.context.life)) {
      this.#deleted.set(life, { log: [], number });
    }
    if (stored !== undefined) this.#deleted.set(stored.life, { log: stored.log, number });
    this.actors.delete(id);
    this.#deletions.set(id, number + 1);
    this.#messages.receiverDeleted(id);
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

  /** An actor that was paused by a failure, and has not been resumed, cannot have applied its parked messages. */
  #checkParked({ id, pause, parked }: ActorRecord, { deadLetters = [] }: Commit): void {
    if (pause === null || pause.cause === "snapshot") return;
    if (parked.every((data) => deadLetters.some((letter) => Buffer.compare(letter.data, data) === 0))) return;
    this.#journal.violated("messages", `a parked message of ${id} was dropped with it, and is no dead letter`);
  }

  /** The messages of a sender that the commit also deleted are known from the outbox already. */
  #stored({ row, view, context }: Written, writer: Writer, areMessagesKnown: boolean): void {
    const { id } = row;
    const { log, life } = context;
    if (this.#deleted.has(life)) return this.#journal.violated("deletion", `${id} was stored after its deletion`);
    const before = this.actors.get(id);
    const stored = before ?? {
      life,
      row,
      wasPaused: false,
      log: [],
      reference: new Reference({ id, life }, this.#journal),
    };
    const added = log.slice(stored.log.length);
    const names = added.map(nameOf).join(", ");
    this.#journal.note(`${writer.name} stored ${id} at revision ${row.revision}, ${row.status}: ${names}`);
    if (!startsWith(log, stored.log) || row.revision < (before?.row.revision ?? 1) + added.length) {
      return this.#journal.violated("one-history", `revision ${row.revision} of ${id} does not continue its history`);
    }
    // An older host may park a message in the row, which takes no step.
    const isStepped = row.revision !== stored.row.revision || row.version !== stored.row.version;
    if (isStepped && Number(stored.row.version) > Math.min(writer.version, Number(row.version))) {
      this.#journal.violated("contained-failure", `${writer.name} overwrote version ${stored.row.version} of ${id}`);
    }
    stored.row = row;
    stored.wasPaused ||= row.status === "paused";
    this.actors.set(id, stored);
    for (const entry of added) {
      this.#applied(stored, entry);
      if (entry.type === "message") this.#messages.applied(entry.other ?? "", id, entry.op);
      if (entry.type !== "tell" || areMessagesKnown) continue;
      for (const op of messagesOf(entry)) this.#messages.sent(id, entry.other ?? "", op);
    }
    this.#compare(view, stored.reference);
  }

  #applied({ log, reference }: StoredHistory, entry: Entry): void {
    const name = nameOf(entry);
    if (this.places.has(name))
      this.#journal.violated(REPEATED[entry.type] ?? "once-per-key", `${name} was applied twice`);
    if (entry.type === "fail") this.#journal.violated("contained-failure", `${name} failed, and was stored`);
    this.places.set(name, this.places.size);
    log.push(entry);
    reference.apply(entry);
  }

  #compare({ id, value, context, version }: ActorView, { snapshot }: Reference): void {
    const expected = JSON.stringify(snapshot.value).replace("armed", version === "1" ? "armed" : "set");
    if (isDeepStrictEqual(value, JSON.parse(expected)) && isDeepStrictEqual(context, snapshot.context)) return;
    this.#journal.violated("plain-xstate", `${id} is stored in ${JSON.stringify(value)}, and XState is in ${expected}`);
  }

  /** `wasAbsent` if the receiver did not exist before the commit, or was deleted by it. */
  #givenUp(letter: DeadLetter, wasAbsent: boolean): void {
    const { from, to, event, reason } = toDeadLetter(letter);
    const { op } = event as RecorderEvent;
    this.#journal.note(`message ${op} is a dead letter: ${reason}`);
    this.#messages.givenUp(from.id, to.id, op);
    if (wasAbsent || this.actors.get(to.id)?.row.status === "done") return;
    this.#journal.violated("messages", `message ${op} was given up: ${reason}`);
  }
}

function writtenOf(row: StoredActor): Written {
  const view = viewOf(fromRow(row));
  return { row, view, context: view.context as RecorderContext };
}

function startsWith(log: readonly Entry[], start: readonly Entry[]): boolean {
  return start.every(({ type, op, atMs }, at) => log[at]?.op === op && log[at].type === type && log[at].atMs === atMs);
}
