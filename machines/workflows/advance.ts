/** What follows in a run without anybody doing anything: steps get ready, are skipped, get their elements; the run ends. */
import { failurePolicyOf, type FailurePolicy, type StepMap } from "./definition.js";
import { hasEnded } from "./lifecycles.js";
import { isName, NAME_RULE } from "./records.js";
import { partOf } from "./references.js";
import { stepError } from "./retry.js";
import type { Run, StepFields } from "./run.js";
import type { Step } from "./step.js";
import { namesOf } from "./steps.js";
import type { Verdict } from "./trigger-rules.js";
import { childUndoError, UNDO_SUFFIX } from "./undo-steps.js";
import { beginUndo } from "./undo.js";
import { endUselessWaits } from "./useless-waits.js";
import { beginWait, reviewWait, unmetCondition } from "./waits.js";
import { asJson } from "./typed-values.js";

export { stepError };

/** Of one run, elements included. */
export const STEPS_MAX = 100_000;

export function advance(run: Run): void {
  if (run.status !== "running" && run.status !== "cancelling") return;
  if (run.hasPredecessor) return; // WGU2
  const { unreviewed } = run.steps;
  for (const step of unreviewed) review(run, step);
  unreviewed.length = 0;
  if (run.awaited.size === 0) endUselessWaits(run);
  if (run.steps.open > 0 || run.awaited.size > 0) return;
  const hasFailed = failuresOf(run, "error").length > 0;
  if ((hasFailed || run.status === "cancelling") && beginUndo(run)) return advance(run);
  run.turn(hasFailed ? "run.failed" : "run.completed");
  run.note({ type: "run.ended" });
}

/** A mapped step that failed of its elements is not among them: these are. */
export function failuresOf(run: Run, severity: FailurePolicy["severity"]): readonly Step[] {
  return [...run.steps.byId.values()].filter(
    (step) =>
      step.record.status === "failed" &&
      step.mapping === null &&
      failurePolicyOf(step.definition).severity === severity,
  );
}

export function dueAfter(run: Run, delayMs: number | undefined): number | undefined {
  return delayMs === undefined ? undefined : run.nowMs + delayMs;
}

function review(run: Run, step: Step): void {
  const { status, failedChild, error: cause } = step.record;
  if (status === "running" && step.mapping?.open === 0) gather(run, step, step.mapping.members);
  if (step.isPaused) return;
  if (failedChild !== undefined && status !== "running" && !hasEnded(step.record))
    run.move(step, "step.failed", { error: { ...childUndoError(failedChild), ...(cause && { cause }) } });
  else if (status === "pending") trigger(run, step);
  else if (status === "waiting") reviewWait(run, step);
}

function trigger(run: Run, step: Step): void {
  const verdict = verdictOn(run, step);
  if (verdict === "wait") return;
  if (verdict !== "run") run.move(step, `step.${verdict}`);
  else if (step.isGroup) expand(run, step, step.definition.map as StepMap);
  else if (step.isWait) beginWait(run, step);
  else run.steps.enqueue(step);
}

/** The verdict of a step's trigger rule, narrowed by its `when`. */
export function verdictOn(run: Run, step: Step): Verdict {
  const { verdict } = step;
  if (verdict !== "run" || step.group !== null) return verdict;
  if (step.record.isCleanup === true) return run.steps.finishing > 0 ? "wait" : "run";
  const unmet = unmetCondition(run, step.definition);
  if (unmet === undefined) return "run";
  return hasEnded(unmet.record) ? "skipped" : "wait";
}

function expand(run: Run, group: Step, { over, nameBy }: StepMap): void {
  const names = group.lead === null ? undefined : namesOf(group.lead.record);
  const found = names === undefined ? elementsOf(run.fill(group, over), nameBy) : { names };
  const refuse = (why: string): void =>
    run.move(group, "step.failed", { error: stepError("INVALID_MAP", `step ${group.id}: ${why}`) });
  if (typeof found === "string") return refuse(found);
  const clash =
    group.definition.undo === undefined
      ? -1
      : (found.names ?? []).findIndex((name) => `${name}]`.endsWith(`]${UNDO_SUFFIX}`));
  if (clash !== -1) return refuse(`the name of element ${clash} (map.nameBy) is reserved for an undo step`);
  const total = run.steps.byId.size + (found.names ?? found.elements ?? []).length;
  if (total > STEPS_MAX) return refuse(`a run has at most ${STEPS_MAX} steps, got ${total}; map over batches`);
  run.move(group, "step.started", { startedMs: run.nowMs, ...found });
  run.steps.addMembers(group);
}

/** Or what is wrong with them. */
function elementsOf(elements: unknown, nameBy: StepMap["nameBy"]): StepFields | string {
  if (!Array.isArray(elements)) return `map.over must be a list, got ${elements === null ? "null" : typeof elements}`;
  if (nameBy === undefined) return { elements };
  const names = new Set<string>();
  for (const element of elements as readonly unknown[]) {
    const given = nameBy === true ? element : partOf(element, nameBy);
    const name = typeof given === "number" ? String(given) : asJson(given);
    if (!isName(name)) return `the name of element ${names.size} (map.nameBy) must be a number or ${NAME_RULE}`;
    if (names.has(name))
      return `elements ${[...names].indexOf(name)} and ${names.size} have the same name (map.nameBy)`;
    names.add(name);
  }
  return { elements, names: [...names] };
}

function gather(run: Run, group: Step, members: readonly Step[]): void {
  const failed = members.filter(({ record }) => record.status === "failed");
  if (members.some(({ record }) => record.status === "upstream_failed")) return run.move(group, "step.upstream_failed");
  if (failed.length === 0) return run.move(group, "step.completed");
  const message = `${failed.length} of ${members.length} elements failed, first ${failed[0]?.id}`;
  run.move(group, "step.failed", { error: stepError("ELEMENTS_FAILED", message) });
}
