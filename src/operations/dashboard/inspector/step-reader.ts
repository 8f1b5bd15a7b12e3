/**
 * Follows the machine of one node or one live actor from round to round, through crashes and restarts. A machine keeps only
 * its latest steps, so the reader counts by their numbers what it has missed.
 */
import { textOf } from "../../../base/mishaps.js";
import type { Clock } from "../../../base/time/clock.js";
import { type CrashedRun, crashingStepOf, RUNS_MAX } from "../../../statechart/crash/evidence.js";
import type { DetailQuestion, MachineDetail, StepCursor } from "../../../machine-nodes/views/operations.js";
import type { InnerMachine, StepRecord } from "../../../statechart/steps/step-record.js";
import { crashedRunsOf } from "../../observe/crashes.js";
import { disclose, type PayloadPolicy } from "../../observe/payloads.js";
import { narrowed, type OffsetRange, offsetRange } from "../../observe/machine-sequence/clocks.js";
import {
  allowedValue,
  type FailedReading,
  type Gap,
  type MachineNews,
  type MachineReading,
  marksOf,
  type UserSnapshot,
  type UserStep,
} from "./machine-news.js";

/** Resolves with null if the machine is not there. */
type Ask = (question: DetailQuestion) => Promise<MachineDetail | null>;

type Place = Pick<MachineReading, "id" | "parent">;

/** The last step that has been read. */
interface Position extends StepCursor {
  readonly atMs: number;
  readonly isActive: boolean;
}

/** No machine has this boot, so the answer has all crashed runs that are kept. */
const NEW_READER = { boot: "?", after: 0, withCrash: true };

export class StepReader {
  readonly #place: Place;
  readonly #policy: PayloadPolicy;
  readonly #clock: Clock;
  #position: Position | null = null;
  #offset: OffsetRange | null = null;
  /** The invoked and spawned machines of the last answer. */
  #inner: readonly InnerMachine[] = [];
  /** How many of them the last answer has left out. */
  innerOmitted = 0;

  constructor(place: Place, policy: PayloadPolicy, clock: Clock) {
    this.#place = disclose(place, false);
    this.#policy = policy;
    this.#clock = clock;
  }

  /** Of the machine and its inner machines. Empty until the machine has been read. */
  get ids(): readonly string[] {
    return this.#position === null ? [] : [this.#place.id, ...this.#inner.map(({ id }) => this.#idOf(id))];
  }

  /** Resolves with null if the machine is not there. It rejects as `ask` does. */
  async read(ask: Ask): Promise<MachineNews[] | null> {
    const before = this.#position;
    const { boot, after } = before ?? NEW_READER;
    const innerAfter = Object.fromEntries(this.#inner.map(({ run, current }) => [run, current.number]));
    const askedAtMs = this.#clock.wallNow();
    const detail = await ask({ boot, after, withCrash: true, inner: true, innerAfter });
    if (detail === null) return null;
    const measured = offsetRange(detail.atMs, askedAtMs, this.#clock.wallNow());
    const { current, chart } = detail;
    if (current === null) return [];
    const crashes = crashedRunsOf(mayHideCrash(detail, before) ? ((await ask(NEW_READER)) ?? detail) : detail);
    // The answer for a machine that is down has the time of the node that keeps its evidence.
    const offset = detail.absence === undefined ? narrowed(this.#offset, measured) : (this.#offset ?? measured);
    const { steps, gapAfter } = this.#stepsOf(detail, current, crashes);
    const own = { ...this.#place, chart, snapshot: this.#snapshotOf(current), steps, gapAfter, offset };
    const news = disclose([own, ...this.#innerNews(detail, offset)], this.#policy);
    this.#position = {
      boot: detail.boot,
      after: current.number,
      atMs: current.atMs,
      isActive: current.status === "active",
    };
    this.#offset = offset;
    this.#inner = detail.inner ?? [];
    this.innerOmitted = detail.innerOmitted ?? 0;
    return news;
  }

  /** The news of a round in which the machine did not answer. */
  failed(error: unknown): FailedReading[] {
    const problem = disclose(textOf(error), false);
    return this.ids.map((id) => ({ id, problem }));
  }

  /** The rest of the run that was read last, the runs that have crashed since, and the present run. */
  #stepsOf(detail: MachineDetail, current: StepRecord, crashes: readonly CrashedRun[]) {
    const before = this.#position;
    const earlier = before === null || before.boot === detail.boot ? [] : runsSince(before, detail, crashes);
    const ofThisBoot = crashes.filter(({ boot }) => boot === detail.boot);
    const runs = [...earlier, { boot: detail.boot, steps: withCrashes(detail.steps, ofThisBoot, current) }];
    const steps: UserStep[] = [];
    let isOpen = before !== null && before.boot !== detail.boot && mayLackRun(before, earlier, crashes);
    let after = 0;
    for (const run of runs) {
      after = run.boot === before?.boot ? before.after : 0;
      for (const step of run.steps) {
        if (step.number <= after) continue;
        steps.push(this.#stepOf(step, { count: step.number - after - 1, isOpen }));
        after = step.number;
        isOpen = false;
      }
    }
    return { steps, gapAfter: { count: current.number - after, isOpen } };
  }

  /** An inner machine is one actor through all its runs. One that is no longer listed has ended if its node has. */
  #innerNews({ boot, inner = [], absence }: MachineDetail, offset: OffsetRange): MachineNews[] {
    const known = boot === this.#position?.boot ? this.#inner : [];
    const cutShort = this.#inner.filter(
      (each) =>
        each.current.status === "active" && !(known.includes(each) && inner.some(({ run }) => run === each.run)),
    );
    const readings = inner.flatMap((machine) => {
      const runs = inner.filter(({ id }) => id === machine.id);
      const after = known.find(({ run }) => run === machine.run)?.current.number ?? 0;
      if (machine.current.number <= after && machine !== runs.at(-1)) return [];
      const isOpen = machine === runs[0] && cutShort.some(({ id }) => id === machine.id);
      return [this.#innerReading(machine, { after, isOpen }, inner, offset)];
    });
    const lost = absence === undefined ? known.filter(({ id }) => !inner.some((each) => each.id === id)) : [];
    return [...readings, ...lost.map(({ id }) => ({ id: this.#idOf(id), problem: "it is no longer recorded" }))];
  }

  /** `isOpen` says that the run before this one has ended unseen. */
  #innerReading(
    { id, chart, current, steps }: InnerMachine,
    { after, isOpen }: { readonly after: number; readonly isOpen: boolean },
    all: readonly InnerMachine[],
    offset: OffsetRange,
  ): MachineReading {
    const ancestors = all.map((each) => each.id).filter((each) => id.startsWith(`${each}/`));
    // A first step without a type stands for all that the machine did before it was recorded.
    const told = steps.map((step, place) =>
      this.#stepOf(step, {
        count: step.number - (steps[place - 1]?.number ?? after) - 1,
        isOpen: place === 0 && (isOpen || step.type === ""),
      }),
    );
    const gapAfter = { count: current.number - (steps.at(-1)?.number ?? after), isOpen: false };
    return {
      id: this.#idOf(id),
      parent: this.#idOf(ancestors.toSorted().at(-1) ?? ""),
      chart,
      snapshot: this.#snapshotOf(current),
      steps: told,
      offset,
      gapAfter,
    };
  }

  #stepOf(step: StepRecord, gapBefore: Gap): UserStep {
    const { innerSource } = step;
    return {
      atMs: step.atMs,
      event: { ...(allowedValue(step.data, this.#policy) as object | undefined), type: step.type },
      snapshot: this.#snapshotOf(step),
      ...marksOf(step),
      ...(typeof innerSource === "string" && { sender: { kind: "shown", name: this.#idOf(innerSource) } }),
      gapBefore,
    };
  }

  #snapshotOf({ status, value, context, error }: StepRecord): UserSnapshot {
    return { status, value, context: allowedValue(context, this.#policy), ...(error && { error }) };
  }

  #idOf(innerId: string): string {
    return innerId === "" ? this.#place.id : `${this.#place.id}/${disclose(innerId, false)}`;
  }
}

/** A machine that restarts in place keeps its boot, and an answer for a known boot has no crashed runs. */
function mayHideCrash({ boot, steps, absence }: MachineDetail, before: Position | null): boolean {
  if (boot !== before?.boot || absence !== undefined || steps[0] === undefined) return false;
  return steps[0].number > before.after + 1 || steps.some(({ type }) => type === "xstate.init");
}

/** The crashed runs of other boots, from the one that was read last. */
function runsSince(before: Position, detail: MachineDetail, crashes: readonly CrashedRun[]): CrashedRun[] {
  const runs = crashes.filter(({ boot }) => boot !== detail.boot);
  const known = runs.findIndex(({ boot }) => boot === before.boot);
  const later = known === -1 ? runs.filter((run) => crashingStepOf(run).atMs >= before.atMs) : runs.slice(known);
  const boots = [...new Set(later.map(({ boot }) => boot))];
  return boots.map((boot) => ({ boot, steps: later.filter((run) => run.boot === boot).flatMap(({ steps }) => steps) }));
}

/** Whether steps may have happened of which no number tells: after a kill, a stop, or more crashes than are kept. */
function mayLackRun(before: Position, earlier: readonly CrashedRun[], crashes: readonly CrashedRun[]): boolean {
  if (earlier[0]?.boot === before.boot) return false;
  return before.isActive || (crashes.length >= RUNS_MAX && earlier.length >= RUNS_MAX - 1);
}

/** The evidence has steps that the machine no longer keeps, and for a live actor it alone has the error. */
function withCrashes(steps: readonly StepRecord[], runs: readonly CrashedRun[], current: StepRecord): StepRecord[] {
  const all = [...runs.flatMap((run) => run.steps), ...steps, ...runs.map(crashingStepOf)];
  const byNumber = new Map(all.filter(({ number }) => number <= current.number).map((step) => [step.number, step]));
  return [...byNumber.values()].toSorted((one, other) => one.number - other.number);
}
