/**
 * Repeats the crashing step of one machine in a report, and judges the result.
 *
 * RCR1. It fails with the machine's own error only if that has the recorded message. A fix may depend on an error's class,
 *       so it does not if the step has asked a recorded error for more than the report has.
 * RCR2. It passes only if the step has used nothing that the report lacks, and the code that has thrown was not left out.
 * RCR3. It never passes if the crash did not repeat on the report's own copy, unless that needed actions or stand-ins.
 */
import type { AnyEventObject, AnyMachineSnapshot } from "xstate";
import { messageChecks } from "../../actors/kind/message-checks.js";
import type { Proof } from "../../statechart/crash/crash-report.js";
import { cannotTell } from "../../statechart/crash/replay/bad-report.js";
import type { ReplayedStep, ReplayRun } from "../../statechart/crash/replay/replay-run.js";
import { type ReplayOptions, StepReplay } from "../../statechart/crash/replay/step-replay.js";
import type { Surroundings } from "../../statechart/crash/replay/surroundings.js";
import { isReportedAs, messageOf } from "../../statechart/crash/reported-error.js";
import { describeMachine, hasTransitionFor } from "../../statechart/describe.js";
import { OriginalData } from "../../statechart/steps/original-data.js";
import { withProcessSources } from "./process-sources.js";

/** `unhandled` is the error of an invoked or spawned actor that still reaches the machine, and that it does not take. */
export type Verdict =
  | { readonly type: "passes"; readonly snapshot: AnyMachineSnapshot }
  | { readonly type: "fails" | "unhandled"; readonly error: unknown };

type Options = Omit<ReplayOptions, "checks" | "surroundings">;

const MISSED =
  "it did not repeat on the report's own copy at the time of the crash, so the report lacks something that the step has " +
  "read: state outside the machine, a random id, which objects were frozen, or data that was changed in place";
const MISSED_FROM_OLDEST =
  "it did not repeat from the oldest event at the time of the crash, so the report lacks something that those steps have " +
  "read: a history state, a spawned actor, an action's effect, or data that was changed in place";

export class JudgedReplay implements Surroundings {
  readonly #options: Options;
  readonly #replay: StepReplay;
  /** Undefined in a report of version 1. */
  readonly #proof: Proof | undefined;
  #drawCount = 0;
  #hasDrawnUnknown = false;
  /** The first source that the steps have read and that differs between runs, such as `performance.now()`. */
  #varyingSource: string | undefined;
  /** Whether a step before the crashing one has changed the context in place. */
  #hasChangedInPlace = false;

  constructor(options: Options) {
    const { runsAs, thrownBy } = options.report;
    // No action crashes a durable actor, and only a durable actor can use `enqueueTask`.
    const hasActionFailed = (options.report.inner?.at(-1)?.thrownBy ?? thrownBy) === "action";
    const checks = messageChecks({ canEnqueue: runsAs === "actor" && !hasActionFailed });
    this.#options = options;
    this.#replay = new StepReplay({ ...options, checks, surroundings: this });
    this.#proof = (this.#replay.earlier ?? this.#replay.crashed).proof;
  }

  /** @throws WrongStateError if the machine has lost a recorded state; InvalidOptionError */
  async judge(): Promise<Verdict> {
    const { run, steps } = this.#replay.begin();
    try {
      for (const step of steps) await this.#take(run, step, step === steps.at(-1));
    } catch (thrown) {
      return this.#verdictOn(thrown);
    }
    const doubt = this.#doubtAfter(run, (steps.at(-1) as ReplayedStep).event);
    if (doubt !== null) return { type: "fails", error: cannotTell(this.#options.report, doubt) };
    return { type: "passes", snapshot: run.snapshot as AnyMachineSnapshot };
  }

  /** Returns the machine before its crashing step, or null for a crash at its start. @throws as `judge` */
  snapshotBefore(): AnyMachineSnapshot | null {
    return this.#replay.begin().run.snapshot;
  }

  random(draw: () => number): number {
    const recorded = this.#proof?.randomNumbers?.[this.#drawCount++];
    this.#hasDrawnUnknown ||= recorded === undefined;
    this.#varyingSource ??= "Math.random()";
    return recorded ?? draw();
  }

  compute<Result>(step: () => Result): Result {
    const onRead = (source: string): void => {
      this.#varyingSource ??= source;
    };
    return withProcessSources(this.#proof?.clocks, onRead, step);
  }

  /** A test gives a stand-in by setting the variable in `report.env`. */
  variable(name: string, present: string | undefined): unknown {
    const known: Record<string, unknown> = { ...this.#proof?.env, ...this.#options.report.env };
    if (Object.hasOwn(known, name)) return this.#replay.newDecoder("env.").decode(name, known[name]) ?? undefined;
    if (this.#proof?.outcome === "untried") this.#replay.gaps.add(`env.${name} (never recorded)`);
    return present;
  }

  async #take(run: ReplayRun, step: ReplayedStep, isLast: boolean): Promise<void> {
    const original = isLast ? null : new OriginalData([run.snapshot?.context]);
    run.take(step);
    await run.settle();
    this.#hasChangedInPlace ||= original?.hasChanged === true;
  }

  /** RCR1 */
  #verdictOn(thrown: unknown): Verdict {
    const { report } = this.#options;
    // Reading an error's stand-in would add a gap.
    const lack = this.#missedProof() ?? this.#replay.gapsText;
    const lacksClass = [...this.#replay.gaps].some((gap) => gap.endsWith(" (error)"));
    const message = messageOf(thrown);
    if (lacksClass || !isReportedAs(thrown, report.error.message))
      return { type: "fails", error: cannotTell(report, lack ?? `it fails with another error: ${message}`, thrown) };
    if (this.#replay.crashed.thrownBy !== "actor") return { type: "fails", error: thrown };
    const cause = Object.assign(new Error(), report.error);
    const error = new Error(`no onError takes this error of an actor, which a replay does not run: ${message}`, {
      cause,
    });
    return { type: "unhandled", error };
  }

  /** Returns why a step without an error proves nothing, or null (RCR2). */
  #doubtAfter(run: ReplayRun, { type }: AnyEventObject): string | null {
    const { thrownBy, states } = this.#replay.crashed;
    if (thrownBy === "other")
      return `the error came from outside the machine's own step: ${this.#options.report.error.message}`;
    const doubt = this.#missedProof() ?? this.#skippedActions(run) ?? this.#replay.gapsText ?? this.#unprovedReading();
    if (doubt !== null || states === null || hasTransitionFor(describeMachine(this.#options.machine), type))
      return doubt;
    return `the machine no longer has a transition for ${type}`;
  }

  /** RCR3 */
  #missedProof(): string | null {
    if (this.#proof?.outcome !== "missed") return null;
    return this.#replay.earlier === null ? MISSED : MISSED_FROM_OLDEST;
  }

  #skippedActions({ skippedActions }: ReplayRun): string | null {
    const hasThrown = this.#replay.crashed.thrownBy === "action";
    if (skippedActions.size === 0 || (!hasThrown && this.#proof?.needsActions !== true)) return null;
    const why = hasThrown ? "an action has thrown" : "an action has changed data that the step reads";
    const names = [...skippedActions].join(", ");
    return `${why}, and only { runActions: true } runs the step's actions (${names}). They get the recorded data, so first replace those that reach the outside with machine.provide`;
  }

  /** A proof that has repeated the crash covers these, but only for a replay that runs no more than it did. */
  #unprovedReading(): string | null {
    if (this.#proof === undefined) return null;
    const isRepeated = this.#proof.outcome === "repeated";
    if (!isRepeated && this.#varyingSource !== undefined)
      return `the report lacks what ${this.#varyingSource} has returned in the step`;
    if (this.#options.runsActions && this.#hasDrawnUnknown && this.#proof.randomNumbers !== undefined)
      return "an action may have drawn the random numbers with which the step crashes; replay it without runActions";
    if (!this.#hasChangedInPlace || (isRepeated && !this.#options.runsActions)) return null;
    return "the earlier steps change the context in place, so the report lacks it as it was at the oldest event";
  }
}
