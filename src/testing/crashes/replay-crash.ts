/**
 * Repeats the step in which a machine has crashed, and judges the result.
 *
 * RCR1. It rejects with the machine's own error only if that has the recorded message.
 * RCR2. It resolves only if the step has used nothing that the report lacks, and the code that has thrown was not left out.
 */
import type { AnyEventObject, AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { WrongStateError } from "../../base/errors.js";
import { propertyOf, shortened } from "../../base/mishaps.js";
import { flag, known, record } from "../../base/option-checks.js";
import { type CrashReport, REST } from "../../tree/crash/crash-report.js";
import { isReportedAs, messageOf } from "../../tree/crash/make-report.js";
import { describeMachine, hasTransitionFor } from "../../tree/statechart/describe.js";
import type { MachineView } from "../../tree/statechart/view.js";
import { assertSupportedMachine } from "../../tree/statechart/xstate-version.js";
import { DataDecoder } from "./data-decoder.js";
import { badReport, readReport } from "./read-report.js";
import { type RecordedMachine, recordedSnapshot } from "./recorded-snapshot.js";
import { type ReplayedStep, ReplayRun } from "./replay-run.js";

const GAPS_SHOWN_MAX = 5;

/**
 * Repeats a machine's crash from its report, as a test. It rejects with the crash's error while the bug is there, and
 * resolves with the machine after that step once it is fixed. It sends nothing, sets no timer and starts no actor.
 *
 * `report` may also be the whole output of `explain --json`, or a log line with a report.
 *
 * @example
 * ```ts
 * const { readFileSync } = await import("node:fs");
 * const till = setup({}).createMachine({ id: "till" });
 * await replayCrash(till, readFileSync("crash.json", "utf8"));
 * ```
 * @throws WrongStateError if it cannot tell whether the bug is fixed, with the reason; InvalidOptionError
 */
export async function replayCrash<Machine extends AnyStateMachine>(
  machine: Machine,
  report: CrashReport | object | string,
  options: {
    /** Runs the machine's actions with the recorded data. First replace those that reach the outside. @default false */
    readonly runActions?: boolean;
    /** Begins at the report's oldest event, for a fix that keeps bad data out before the crashing step. @default false */
    readonly fromOldest?: boolean;
  } = {},
): Promise<Pick<MachineView<Machine>, "value" | "context" | "status">> {
  assertSupportedMachine("machine", machine);
  known("options", record("options", options), ["runActions", "fromOldest"]);
  const runsActions = flag("runActions", options.runActions ?? false);
  const isFromOldest = flag("fromOldest", options.fromOldest ?? false);
  const { value, context, status } = await new Replay(machine, readReport(report)).run(runsActions, isFromOldest);
  return { value, context, status };
}

class Replay {
  readonly #machine: AnyStateMachine;
  readonly #report: CrashReport;
  /** The parts that the report lacks and the steps may have used. */
  readonly #gaps = new Set<string>();

  constructor(machine: AnyStateMachine, report: CrashReport) {
    this.#machine = machine;
    this.#report = report;
  }

  async run(runsActions: boolean, isFromOldest: boolean): Promise<AnyMachineSnapshot> {
    const { machine: id, earlier } = this.#report;
    if (id !== this.#machine.id) throw this.#cannotTell(`it is of the machine ${id}, not ${this.#machine.id}`);
    const { start, steps } = isFromOldest && earlier !== null ? this.#fromOldest(earlier) : this.#lastStep();
    const run = new ReplayRun(this.#machine, this.#report, start && this.#snapshotOf(start), runsActions);
    try {
      for (const step of steps) await run.take(step);
    } catch (thrown) {
      throw this.#rejectionFor(thrown);
    }
    const doubt = this.#doubtAfter(run, (steps.at(-1) as ReplayedStep).event);
    if (doubt !== null) throw this.#cannotTell(doubt);
    return run.snapshot as AnyMachineSnapshot;
  }

  #lastStep(): { readonly start: RecordedMachine | null; readonly steps: readonly ReplayedStep[] } {
    const { states, history, children, atMs, eventMs, event, context } = this.#report;
    const decoder = this.#newDecoder("");
    const steps = [{ atMs, eventMs, event: this.#eventOf(decoder, "event", event) }];
    if (states === null) return { start: null, steps };
    const ids = children.map(([id]) => id as string);
    return { start: { states, history, children: ids, context: decoder.decode("context", context) }, steps };
  }

  #fromOldest(earlier: NonNullable<CrashReport["earlier"]>): {
    readonly start: RecordedMachine;
    readonly steps: readonly ReplayedStep[];
  } {
    const decoder = this.#newDecoder("earlier.");
    const context = decoder.decode("context", earlier.context);
    const steps = earlier.steps.map(({ atMs, event }, index) => {
      return { atMs, event: this.#eventOf(decoder, `steps.${index}.event`, event) };
    });
    const last = { atMs: this.#report.atMs, event: this.#eventOf(this.#newDecoder(""), "event", this.#report.event) };
    return { start: { states: earlier.states, history: [], children: null, context }, steps: [...steps, last] };
  }

  #newDecoder(prefix: string): DataDecoder {
    return new DataDecoder((place, why) => {
      const name = place.endsWith(`.${REST}`) ? `the whole of ${place.slice(0, -REST.length - 1)}` : place;
      this.#gaps.add(`${shortened(name.replace(/context|event|steps/, `${prefix}$&`), 200)} (${why})`);
    });
  }

  #eventOf(decoder: DataDecoder, place: string, json: unknown): AnyEventObject {
    const gapCount = this.#gaps.size;
    const event = decoder.decode(place, json);
    if (typeof propertyOf(event, "type") === "string") return event as AnyEventObject;
    throw this.#gaps.size > gapCount ? this.#cannotTell(this.#gapsText()) : badReport(`its ${place} has no type`);
  }

  #snapshotOf(start: RecordedMachine): AnyMachineSnapshot {
    const snapshot = recordedSnapshot(this.#machine, start, (id) => this.#gaps.add(`the state of the actor ${id}`));
    if (typeof snapshot !== "string") return snapshot;
    throw this.#cannotTell(`the machine no longer has the state ${snapshot}`);
  }

  /** RCR1 */
  #rejectionFor(thrown: unknown): unknown {
    const { error, thrownBy } = this.#report;
    // Reading an error's stand-in would add a gap.
    const gaps = this.#gaps.size > 0 ? this.#gapsText() : null;
    const message = messageOf(thrown);
    if (!isReportedAs(thrown, error.message))
      return this.#cannotTell(gaps ?? `it fails with another error: ${message}`, thrown);
    if (thrownBy !== "actor") return thrown;
    const cause = Object.assign(new Error(), error);
    return new Error(`no onError takes this error of an actor, which a replay does not run: ${message}`, { cause });
  }

  /** Returns why a step without an error proves nothing, or null (RCR2). */
  #doubtAfter({ skippedActions }: ReplayRun, { type }: AnyEventObject): string | null {
    const { thrownBy, error, states } = this.#report;
    if (thrownBy === "other") return `the error came from outside the machine's own step: ${error.message}`;
    if (thrownBy === "action" && skippedActions.size > 0) {
      const names = [...skippedActions].join(", ");
      return `an action has thrown, and only { runActions: true } runs the step's actions (${names}). They get the recorded data, so first replace those that reach the outside with machine.provide`;
    }
    if (this.#gaps.size > 0) return this.#gapsText();
    if (states === null || hasTransitionFor(describeMachine(this.#machine), type)) return null;
    return `the machine no longer has a transition for ${type}`;
  }

  #gapsText(): string {
    const shown = [...this.#gaps].slice(0, GAPS_SHOWN_MAX);
    const more = this.#gaps.size > shown.length ? ` and ${this.#gaps.size - shown.length} more` : "";
    return `the report lacks ${shown.join(", ")}${more}; put a stand-in at that place of the report`;
  }

  #cannotTell(why: string, cause?: unknown): WrongStateError {
    const error = new WrongStateError(`the crash of ${this.#report.name} cannot be replayed: ${why}`);
    return cause === undefined ? error : Object.assign(error, { cause });
  }
}
