/** What the storage has really committed, whatever the hosts were told. Each commit is checked as it takes effect. */
import { isDeepStrictEqual } from "node:util";
import type { ActorView } from "../../../src/actors.js";
import { toDeadLetter } from "../../../src/actors/shard/messages.js";
import { fromRow } from "../../../src/actors/shard/record.js";
import { viewOf } from "../../../src/actors/shard/views.js";
import type { Commit, DeadLetter, StoredActor } from "../../../src/actors/state/state.js";
import type { Invariant, Journal } from "./journal.js";
import { type Entry, messagesOf, nameOf, type RecorderContext, type RecorderEvent } from "./machine.js";
import { Reference } from "./reference.js";

export interface StoredHistory {
  row: StoredActor;
  wasPaused: boolean;
  readonly log: Entry[];
  readonly reference: Reference;
}

/** The host that wrote a commit. */
export interface Writer {
  readonly name: string;
  readonly version: number;
}

const REPEATED: Partial<Record<Entry["type"], Invariant>> = {
  alarm: "timers",
  reminder: "timers",
  result: "invocations",
  message: "messages",
};

export class History {
  readonly actors = new Map<string, StoredHistory>();
  /** The place of each committed event in the log of its actor, by name. */
  readonly places = new Map<string, number>();
  /** The `op`s of the messages that are neither applied nor dead letters, in order, by sender and receiver. */
  readonly #underWay = new Map<string, string[]>();
  readonly #journal: Journal;

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  committed({ actors = [], deadLetters = [] }: Commit, writer: Writer): void {
    for (const row of actors) this.#stored(row, writer);
    for (const letter of deadLetters) this.#givenUp(letter);
  }

  /** Checks that a caller's or watcher's view was committed, and has at least the given revision. */
  checkView(view: ActorView, what: string, leastRevision: number): void {
    const { log } = view.context as RecorderContext;
    const stored = this.actors.get(view.id);
    if (stored === undefined || view.revision > stored.row.revision || !startsWith(stored.log, log)) {
      this.#journal.violated("commit-first", `${what} shows revision ${view.revision}, which was not committed`);
    } else if (view.revision < leastRevision) {
      this.#journal.violated("linearizable", `${what} shows revision ${view.revision} after ${leastRevision}`);
    }
  }

  /** Something that still has to happen without any call, or null. */
  unfinished(): readonly [Invariant, string] | null {
    for (const [id, { row, reference }] of this.actors) {
      if (row.status !== "active") continue;
      const [timer] = reference.timers.keys();
      if (timer !== undefined) return ["timers", `the timer of ${timer} in ${id} does not fire`];
      if (reference.job !== null) return ["invocations", `the invocation of ${reference.job} in ${id} does not end`];
    }
    for (const [pair, [op]] of this.#underWay) {
      const isParked = this.actors.get(pair.split(" to ")[1] ?? "")?.row.status === "paused";
      if (op !== undefined && !isParked) return ["messages", `message ${op} from ${pair} does not arrive`];
    }
    return null;
  }

  #stored(row: StoredActor, writer: Writer): void {
    const { id } = row;
    const view = viewOf(fromRow(row));
    const { log } = view.context as RecorderContext;
    const before = this.actors.get(id);
    const stored = before ?? { row, wasPaused: false, log: [], reference: new Reference(id, this.#journal) };
    const added = log.slice(stored.log.length);
    const names = added.map(nameOf).join(", ");
    this.#journal.note(`${writer.name} stored ${id} at revision ${row.revision}, ${row.status}: ${names}`);
    if (!startsWith(log, stored.log) || row.revision < (before?.row.revision ?? 1) + added.length) {
      return this.#journal.violated("one-history", `revision ${row.revision} of ${id} does not continue its history`);
    }
    if (Number(stored.row.version) > Math.min(writer.version, Number(row.version))) {
      this.#journal.violated("contained-failure", `${writer.name} overwrote version ${stored.row.version} of ${id}`);
    }
    stored.row = row;
    stored.wasPaused ||= row.status === "paused";
    this.actors.set(id, stored);
    for (const entry of added) this.#applied(id, stored, entry);
    this.#compare(view, stored.reference);
  }

  #applied(id: string, { log, reference }: StoredHistory, entry: Entry): void {
    const name = nameOf(entry);
    if (this.places.has(name))
      this.#journal.violated(REPEATED[entry.type] ?? "once-per-key", `${name} was applied twice`);
    if (entry.type === "fail") this.#journal.violated("contained-failure", `${name} failed, and was stored`);
    this.places.set(name, log.push(entry) - 1);
    reference.apply(entry);
    if (entry.type === "tell") this.#messages(id, entry.other).push(...messagesOf(entry));
    if (entry.type === "message" && this.#messages(entry.other, id).shift() !== entry.op) {
      this.#journal.violated("messages", `${name} was applied out of order, or was never committed`);
    }
  }

  #compare({ id, value, context, version }: ActorView, { snapshot }: Reference): void {
    const expected = JSON.stringify(snapshot.value).replace("armed", version === "1" ? "armed" : "set");
    if (isDeepStrictEqual(value, JSON.parse(expected)) && isDeepStrictEqual(context, snapshot.context)) return;
    this.#journal.violated("plain-xstate", `${id} is stored in ${JSON.stringify(value)}, and XState is in ${expected}`);
  }

  #givenUp(letter: DeadLetter): void {
    const { from, to, event, reason } = toDeadLetter(letter);
    const { op } = event as RecorderEvent;
    const underWay = this.#messages(from.id, to.id);
    this.#journal.note(`message ${op} is a dead letter: ${reason}`);
    if (!underWay.includes(op)) return this.#journal.violated("messages", `dead letter ${op} was not under way`);
    underWay.splice(underWay.indexOf(op), 1);
    // The receiver may have been created later in the same commit.
    if (reason.includes("does not exist") || this.actors.get(to.id)?.row.status === "done") return;
    this.#journal.violated("messages", `message ${op} was given up: ${reason}`);
  }

  #messages(from: string | undefined, to: string | undefined): string[] {
    const pair = `${from} to ${to}`;
    const messages = this.#underWay.get(pair) ?? [];
    this.#underWay.set(pair, messages);
    return messages;
  }
}

function startsWith(log: readonly Entry[], start: readonly Entry[]): boolean {
  return start.every(({ type, op, atMs }, at) => log[at]?.op === op && log[at].type === type && log[at].atMs === atMs);
}
