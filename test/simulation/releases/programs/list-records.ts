/**
 * Records which jobs of a `lists` program ran, what each received, and what `nodeChildren` told of them.
 *
 * A _kept_ job is one of the last list. Only kept jobs must run and get their events, because whether another one starts
 * before it leaves the list depends on the iteration, which a release may change.
 */
import type { NodeChildEvent } from "../../../../src/index.js";
import { Effects, type Measures, Sequences, wrongResults } from "../measures.js";
import type { Entry } from "./list-changes.js";

export interface JobNote {
  readonly type: "note";
  /** Rises with each note of the program. */
  readonly number: number;
  readonly job: number;
  /** Events keep their order, but a call may overtake them. */
  readonly by: "event" | "call";
}

type Status = NodeChildEvent["status"];

export class ListRecords {
  readonly #kept: readonly Entry[];
  readonly #keptJobs: ReadonlySet<number>;
  readonly #sent: JobNote[] = [];
  readonly #received = new Set<number>();
  readonly #deliveries = new Effects();
  readonly #order = new Sequences();
  readonly #starts = new Map<number, number>();
  readonly #crashed = new Set<number>();
  readonly #finished = new Set<number>();
  /** By id, without repetitions. */
  readonly #statuses = new Map<string, Status[]>();
  /** By id. */
  readonly #outputs = new Map<string, unknown>();
  readonly #greeted = new Set<number>();
  #misdelivered = 0;
  #unannounced = 0;

  constructor(kept: readonly Entry[]) {
    this.#kept = kept;
    this.#keptJobs = new Set(kept.map(({ args }) => args.job));
  }

  isKept(job: number): boolean {
    return this.#keptJobs.has(job);
  }

  started(job: number): void {
    this.#starts.set(job, (this.#starts.get(job) ?? 0) + 1);
  }

  hasCrashed(job: number): boolean {
    return this.#crashed.has(job);
  }

  crashed(job: number): void {
    this.#crashed.add(job);
  }

  finished(job: number): void {
    this.#finished.add(job);
  }

  /** Returns the note that is about to be sent. */
  sending(job: number, by: JobNote["by"]): JobNote {
    const note: JobNote = { type: "note", number: this.#sent.length, job, by };
    this.#sent.push(note);
    return note;
  }

  received(note: JobNote, job: number): void {
    if (note.job !== job) return void this.#misdelivered++;
    this.#received.add(note.number);
    this.#deliveries.record(note.number);
    if (note.by === "event") this.#order.record(String(job), note.number);
  }

  /** The manager has got the event that a child sends at its start. */
  greeted({ id, args }: Entry): void {
    this.#greeted.add(args.job);
    const status = this.#statuses.get(id)?.at(-1);
    if (this.isKept(args.job) && status !== "up") this.#unannounced++;
  }

  told({ id, status, output }: NodeChildEvent): void {
    const statuses = this.#statuses.get(id) ?? [];
    if (statuses.at(-1) !== status) this.#statuses.set(id, [...statuses, status]);
    if (status === "done") this.#outputs.set(id, output);
  }

  measures(): Measures {
    return { ...this.#measuresOfRuns(), ...this.#measuresOfNotes(), ...this.#measuresOfNews() };
  }

  #measuresOfRuns(): Measures {
    const jobs = this.#kept.length;
    const repeated = [...this.#starts].filter(([job, starts]) => starts > (this.hasCrashed(job) ? 2 : 1));
    const unlisted = [...this.#finished].filter((job) => !this.isKept(job));
    return {
      "finished jobs": { kind: "completed work", count: this.#finished.size - unlisted.length, of: jobs },
      "kept jobs that never started": this.#keptWhere(({ args }) => !this.#starts.has(args.job)),
      "kept jobs that never finished": this.#keptWhere(({ args }) => !this.#finished.has(args.job)),
      "unlisted jobs that ran to their end": wrongResults(unlisted.length, jobs),
      "jobs that started again without a crash": { kind: "repeated effects", count: repeated.length, of: jobs },
    };
  }

  #measuresOfNotes(): Measures {
    const notes = this.#sent.length;
    const lost = (by: JobNote["by"]) => {
      const due = this.#sent.filter((note) => note.by === by && this.isKept(note.job));
      return wrongResults(due.filter(({ number }) => !this.#received.has(number)).length, due.length);
    };
    return {
      "lost events to kept jobs": lost("event"),
      "lost calls to kept jobs": lost("call"),
      "lost events from kept jobs": this.#keptWhere(({ args }) => !this.#greeted.has(args.job)),
      "repeated events and calls": { kind: "repeated effects", count: this.#deliveries.repeated, of: notes },
      "events out of order": wrongResults(this.#order.outOfOrder, notes),
      "events and calls at another job's child": wrongResults(this.#misdelivered, notes),
    };
  }

  #measuresOfNews(): Measures {
    return {
      "kept jobs with wrong statuses": this.#keptWhere((entry) => !this.#hasRightStatuses(entry)),
      "kept jobs without their output": this.#keptWhere(({ id, args }) => this.#outputs.get(id) !== args.job),
      "events of a child that is not up": wrongResults(this.#unannounced, this.#kept.length),
    };
  }

  /** Each predecessor that came up, and a crash, add an `up` and a `down` before the run that finishes. */
  #hasRightStatuses({ id, args: { job } }: Entry): boolean {
    const own = this.hasCrashed(job) ? "up down up done" : "up done";
    const predecessors = id === `job-${job}` ? "" : "(up down )*";
    return new RegExp(`^${predecessors}${own}$`).test(this.#statuses.get(id)?.join(" ") ?? "");
  }

  #keptWhere(isWrong: (entry: Entry) => boolean) {
    return wrongResults(this.#kept.filter(isWrong).length, this.#kept.length);
  }
}
