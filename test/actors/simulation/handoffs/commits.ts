/** The hand-offs that the storage has really committed. Each commit is checked as it takes effect. */
import { isDeepStrictEqual } from "node:util";
import { handoffQueueOf } from "../../../../src/actors/shard/handoffs/handoff-commands.js";
import { decodeMessage, type Message } from "../../../../src/actors/shard/messages/messages.js";
import { fromRow } from "../../../../src/actors/shard/steps/record.js";
import { viewOf } from "../../../../src/actors/shard/views.js";
import type { Commit, StoredActor } from "../../../../src/actors/state/state.js";
import { unpackValue } from "../../../../src/tasks/client/task-values.js";
import type { Writer } from "../history.js";
import type { Journal } from "../journal.js";
import type { Job, JobsContext, Outcome } from "./machine.js";
import type { Races } from "./races.js";

export interface CommittedJob extends Job {
  /** Of its task or run. */
  readonly id: string;
  readonly type: "task" | "workflow";
  readonly actor: string;
  /** The `op`s of the runs that its actor had cancelled before it started this one. */
  readonly predecessors: readonly string[];
  end: "cancel" | "release" | null;
}

export class Commits {
  /** By `op`. */
  readonly jobs = new Map<string, CommittedJob>();
  readonly rows = new Map<string, StoredActor>();
  /** These runs follow no idempotency keys. */
  readonly lost = new Set<string>();
  readonly #journal: Journal;
  readonly #races: Races;

  constructor(journal: Journal, races: Races) {
    this.#races = races;
    this.#journal = journal;
  }

  get open(): readonly CommittedJob[] {
    return [...this.jobs.values()].filter(({ end }) => end === null);
  }

  restart(kept: readonly { readonly commit: Commit; readonly writer: Writer }[]): void {
    this.jobs.clear();
    this.rows.clear();
    for (const { commit, writer } of kept) this.committed(commit, writer);
  }

  committed({ actors = [], deletions = [], messages = [] }: Commit, writer: Writer): void {
    for (const { data } of messages) this.#command(decodeMessage(data) as Message, writer);
    for (const id of deletions) this.#deleted(id, writer);
    for (const row of actors) this.#stored(row, writer);
  }

  #command({ from, to, event }: Message, { name }: Writer): void {
    this.#journal.note(`${name} commits the ${event.type} of ${to.id} for ${from.id}`);
    if (event["isRestart"] === true) return this.#journal.violated("handoff-once", `${to.id} is taken for lost`);
    if (event.type !== "start") {
      const ended = this.open.find(({ id }) => id === to.id);
      if (ended !== undefined) ended.end = event.type as "cancel" | "release";
      return;
    }
    const type = handoffQueueOf(to.kind)?.type ?? "task";
    const { input } = event["prepared"] as { readonly input: unknown };
    const job = type === "task" ? (unpackValue(input) as Job) : (input as { readonly job: Job }).job;
    if (this.jobs.has(job.op)) this.#journal.violated("handoff-once", `${job.op} is started twice`);
    const predecessors = [...this.jobs.values()]
      .filter((each) => each.actor === from.id && each.type === "workflow" && each.end === "cancel")
      .map(({ op }) => op);
    this.jobs.set(job.op, { ...job, id: to.id, type, actor: from.id, predecessors, end: null });
  }

  #deleted(id: string, { name }: Writer): void {
    this.#journal.note(`${name} deleted ${id}`);
    this.rows.delete(id);
    this.#compare(id, []);
  }

  #stored(row: StoredActor, { name }: Writer): void {
    const record = fromRow(row);
    const { open, outcomes, invoked, exits } = viewOf(record).context as JobsContext;
    this.#journal.note(`${name} stored ${row.id}, ${row.status}: ${JSON.stringify({ open, outcomes })}`);
    this.rows.set(row.id, row);
    this.#compare(row.id, open);
    for (const outcome of outcomes) this.#checkOutcome(outcome);
    for (const { dueAtMs } of record.timers) this.#races.happens(invoked?.op ?? "", "limit", dueAtMs);
    for (const { op } of outcomes) this.#races.won(op, "result");
    for (const [op, by] of exits) this.#races.won(op, by);
    if (new Set(outcomes.map(({ op }) => op)).size < outcomes.length)
      this.#journal.violated("handoff-result", `${row.id} has applied an outcome twice`);
    const pending = record.retries.length + record.timers.length + record.parked.length;
    if (row.wakeAtMs !== null && pending === 0 && record.pause === null)
      this.#journal.violated("handoff-sleep", `${row.id} only waits, and each new owner would wake it`);
  }

  /** The jobs that were started and not ended are exactly those that the machine waits for. */
  #compare(id: string, awaited: readonly string[]): void {
    const started = this.open.filter(({ actor }) => actor === id).map(({ op }) => op);
    if (isDeepStrictEqual(started.toSorted(), awaited.toSorted())) return;
    const invariant = awaited.every((op) => started.includes(op)) ? "handoff-cancel" : "handoff-kept";
    this.#journal.violated(invariant, `${id} waits for [${awaited.join()}], and [${started.join()}] are open`);
  }

  #checkOutcome({ op, text }: Outcome): void {
    const job = this.jobs.get(op);
    if (job?.end !== "release") return this.#journal.violated("handoff-release", `${op} was applied, and not released`);
    if (job.fails ? text.includes(`injected: ${op} fails`) : text === op) return;
    this.#journal.violated(text.includes("cancel") ? "handoff-kept" : "handoff-result", `${op} ended with: ${text}`);
  }
}
