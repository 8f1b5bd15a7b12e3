/** Records what the machines of `job-machines.ts` do, and turns it into measures. A _note_ is a numbered event. */
import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../../src/index.js";
import { Effects, meanTime, type Measure, type Measures, Sequences, wrongResults } from "../measures.js";

const ROUTES = ["to a listed child", "to the parent", "to another process"] as const;

export type Route = (typeof ROUTES)[number];

export interface Note {
  readonly type: "note";
  /** Rises with each note of the program. */
  readonly number: number;
  readonly route: Route;
  /** Names one run of the sending machine, and the target. */
  readonly channel: string;
  readonly job: number;
  readonly content: unknown;
}

/** Each route has its own measures, so that the others cannot hide a loss on it. */
class RouteRecords {
  sent = 0;
  readonly received = new Effects();
  readonly delaysMs: number[] = [];
}

export class MachineRecords {
  readonly #clock: Clock;
  readonly #sent: { readonly note: Note; readonly atMs: number }[] = [];
  readonly #routes = new Map(ROUTES.map((route) => [route, new RouteRecords()]));
  readonly #order = new Sequences();
  readonly #listedAtMs = new Map<number, number>();
  readonly #crashedAtMs = new Map<number, number>();
  readonly #started = new Set<number>();
  readonly #finished = new Effects();
  readonly #startsMs: number[] = [];
  readonly #restartsMs: number[] = [];
  readonly #timersMs = { after: [] as number[], delayed: [] as number[] };
  #runs = 0;
  #needlessStarts = 0;
  #altered = 0;
  #misdelivered = 0;
  #cancelledTimers = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  nextRun(): number {
    return ++this.#runs;
  }

  listed(job: number): void {
    this.#listedAtMs.set(job, this.now());
  }

  started(job: number): void {
    const crashedAtMs = this.#crashedAtMs.get(job);
    if (crashedAtMs !== undefined) this.#restartsMs.push(this.now() - crashedAtMs);
    else if (this.#started.has(job)) this.#needlessStarts++;
    else this.#startsMs.push(this.now() - (this.#listedAtMs.get(job) ?? 0));
    this.#crashedAtMs.delete(job);
    this.#started.add(job);
  }

  hasStarted(job: number): boolean {
    return this.#started.has(job);
  }

  crashed(job: number): void {
    this.#crashedAtMs.set(job, this.now());
  }

  finished(job: number): void {
    this.#finished.record(job);
  }

  timerFired(timer: "after" | "delayed", setAtMs: number): void {
    this.#timersMs[timer].push(this.now() - setAtMs);
  }

  cancelledTimerFired(): void {
    this.#cancelledTimers++;
  }

  /** Returns the note that the machine is about to send. */
  sending(route: Route, channel: string, job: number): Note {
    const number = this.#sent.length;
    const content = { text: `№ ${number}`, items: [number / 4, null, { isEven: number % 2 === 0 }], empty: "" };
    const note: Note = { type: "note", number, route, channel, job, content };
    this.#sent.push({ note: structuredClone(note), atMs: this.now() });
    this.#recordsOf(route).sent++;
    return note;
  }

  /** A manager takes the notes of any job, so its `job` is null. */
  received(note: Note, job: number | null): void {
    const sent = this.#sent[note.number];
    if (sent === undefined || !isDeepStrictEqual(note, sent.note)) return void this.#altered++;
    if (job !== null && job !== note.job) return void this.#misdelivered++;
    const route = this.#recordsOf(note.route);
    route.received.record(note.number);
    route.delaysMs.push(this.now() - sent.atMs);
    this.#order.record(note.channel, note.number);
  }

  measures(jobs: number): Measures {
    const notes = this.#sent.length;
    const ofRoutes = [...this.#routes].flatMap(([route, { sent, received, delaysMs }]): [string, Measure][] => [
      [`events ${route}`, { kind: "completed work", count: received.distinct, of: sent }],
      [`repeated events ${route}`, { kind: "repeated effects", count: received.repeated, of: sent }],
      [`delay of events ${route}`, meanTime("latency", delaysMs)],
    ]);
    return {
      "started jobs": { kind: "completed work", count: this.#started.size, of: jobs },
      "finished jobs": { kind: "completed work", count: this.#finished.distinct, of: jobs },
      "starts without a crash": { kind: "repeated effects", count: this.#needlessStarts, of: jobs },
      "start of a listed child": meanTime("latency", this.#startsMs),
      "restart of a listed child": meanTime("scheduled delay", this.#restartsMs),
      ...Object.fromEntries(ofRoutes),
      "events out of order": wrongResults(this.#order.outOfOrder, notes),
      "altered events": wrongResults(this.#altered, notes),
      "events at another job's child": wrongResults(this.#misdelivered, notes),
      "timer of a state": meanTime("scheduled delay", this.#timersMs.after),
      "timer of a delayed event": meanTime("scheduled delay", this.#timersMs.delayed),
      "cancelled timers that fired": wrongResults(this.#cancelledTimers, jobs),
    };
  }

  #recordsOf(route: Route): RouteRecords {
    return this.#routes.get(route) as RouteRecords;
  }
}
