/** What must be true of every run's history, beside what executors and operators saw. */
import assert from "node:assert/strict";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { RunChange, StepRecord } from "../../../src/workflows.js";

export interface Witnessed {
  /** `run step token` of each call of an orchestrator's executor. */
  readonly begun: readonly string[];
  /** The same of each write in the store, as often as it was written. */
  readonly effects: readonly string[];
  /** By the reason that each command had: whether its caller heard that it was done, or refused. */
  readonly commands: ReadonlyMap<string, "done" | "refused" | "unknown">;
}

const REWINDS = new Set(["run.rerun", "run.rolledBack", "step.updated"]);

/** @throws AssertionError */
export function judge(
  histories: ReadonlyMap<string, readonly RunChange[]>,
  { begun, effects, commands }: Witnessed,
): void {
  for (const [id, history] of histories) judgeHistory(id, history);
  const records = [...histories].flatMap(([id, history]) =>
    history.flatMap(({ steps }) => steps.map((step) => ({ step, name: `${id} ${step.id} ${step.token}` }))),
  );
  const started = new Set(records.map(({ name }) => name));
  assert.deepEqual(
    begun.filter((name, place) => !started.has(name) || begun.indexOf(name) !== place),
    [],
    "attempts began that were not written, or twice",
  );
  const completed = records.filter(({ step }) => step.status === "completed" && typeof step.result === "string");
  for (const { step, name } of completed) assert.equal(step.result, name, "a result is that of another attempt");
  assert.equal(new Set(effects).size, effects.length, "an effect stands twice");
  for (const { name } of completed) assert.equal(effects.includes(name), begun.includes(name), `the effect of ${name}`);
  // A step may be completed and wound back by one change, which shows the latter alone.
  const isWoundBack = (name: string): boolean => histories.get(name.split(" ", 1).join())?.some(isRewind) === true;
  for (const name of effects)
    assert.ok(
      isWoundBack(name) || completed.some((each) => each.name === name),
      `${name} has an effect, and did not complete`,
    );
  const events = [...histories.values()].flat().flatMap((change) => change.events);
  for (const [reason, heard] of commands) {
    const count = events.filter((event) => event.reason === reason).length;
    assert.ok(
      { done: count === 1, refused: count === 0, unknown: count <= 1 }[heard],
      `${reason} was ${heard}, and is written ${count} times`,
    );
  }
}

function isRewind({ events }: RunChange): boolean {
  return events.some(({ type }) => REWINDS.has(type));
}

export function judgeHistory(id: string, history: readonly RunChange[]): void {
  const steps = new Map<string, StepRecord>();
  for (const [place, change] of history.entries()) {
    const at = `${id} at version ${change.version}`;
    assert.equal(change.version, place + 1, `${at}: a gap`);
    assert.ok(history[place - 1]?.status !== "cancelled" || change.status === "cancelled", `${at}: it was cancelled`);
    for (const step of change.steps) {
      const before = steps.get(step.id);
      assert.ok(before?.status !== "cancelled", `${at}: ${step.id} was cancelled`);
      assert.ok(before === undefined || !hasEnded(before) || isRewind(change), `${at}: ${step.id} had ended`);
      const mayStart = change.status === "running" && step.isPaused !== true && step.isCancelling !== true;
      assert.ok(step.token !== change.version || mayStart, `${at}: ${step.id} must not start`);
      steps.set(step.id, step);
    }
    const running = [...steps.values()].filter(({ status, token }) => status === "running" && token !== undefined);
    assert.ok(
      running.length <= (hasEnded(change) ? 0 : Number(history[0]?.plan?.maxParallel)),
      `${at}: ${running.length} steps run`,
    );
  }
}
