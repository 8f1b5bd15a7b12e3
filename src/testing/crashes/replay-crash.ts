/**
 * `replayCrash`. The error of an inner machine passes through each of its ancestors, so the report has a step of each. The
 * crash is fixed once one of those steps passes: the inner machine no longer fails, or an ancestor takes its error.
 */
import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { flag, known, record } from "../../base/option-checks.js";
import type { CrashReport } from "../../statechart/crash/crash-report.js";
import { cannotTell } from "../../statechart/crash/replay/bad-report.js";
import type { ReplayOptions } from "../../statechart/crash/replay/step-replay.js";
import type { MachineView } from "../../statechart/view.js";
import { assertSupportedMachine } from "../../statechart/xstate-version.js";
import { innerMachineOf } from "./inner-machine.js";
import { JudgedReplay, type Verdict } from "./judged-replay.js";
import { readReport } from "./read-report.js";

type Options = Pick<ReplayOptions, "machine" | "report" | "runsActions" | "isFromOldest">;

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
  const { value, context, status } = await replay({ machine, report: readReport(report), runsActions, isFromOldest });
  return { value, context, status };
}

async function replay(options: Options): Promise<AnyMachineSnapshot> {
  const { machine, report } = options;
  if (report.machine === machine.id) return await replayWhole(options);
  const innerPlace = report.inner?.findLastIndex((inner) => inner.machine === machine.id) ?? -1;
  if (innerPlace === -1) throw cannotTell(report, `it is of the machine ${report.machine}, not ${machine.id}`);
  const verdict = await new JudgedReplay({ ...options, innerPlace }).judge();
  if (verdict.type !== "passes") throw verdict.error;
  return verdict.snapshot;
}

/** After the fix of an inner machine, the outermost one takes no step. */
async function replayWhole(options: Options): Promise<AnyMachineSnapshot> {
  const { report } = options;
  const outermost = await new JudgedReplay({ ...options, innerPlace: null }).judge();
  if (outermost.type === "passes") return outermost.snapshot;
  const inner = await judgeInner(options);
  if (inner?.type === "passes") {
    return new JudgedReplay({ ...options, innerPlace: null, isFromOldest: false }).snapshotBefore() ?? inner.snapshot;
  }
  const isOnlyPassedOn = outermost.type === "unhandled" || report.thrownBy === "other";
  throw inner !== null && isOnlyPassedOn ? inner.error : outermost.error;
}

/** Returns the first verdict that passes, or else the one that says most. Null if no inner machine is found. */
async function judgeInner(options: Options): Promise<Verdict | null> {
  let best: Verdict | null = null;
  for (const [innerPlace, crashed] of (options.report.inner ?? []).entries()) {
    const machine = innerMachineOf(options.machine, crashed);
    if (machine === null) continue;
    const verdict = await new JudgedReplay({ ...options, machine, innerPlace }).judge();
    if (verdict.type === "passes") return verdict;
    if (best?.type !== "fails") best = verdict;
  }
  return best;
}
