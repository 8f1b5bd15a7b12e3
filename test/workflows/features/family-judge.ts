/** Watches one run beside its children, and checks that their undo is part of its own. It reads the children's real state. */
import assert from "node:assert/strict";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { Run } from "../../../machines/workflows/run.js";
import type { Step } from "../../../machines/workflows/step.js";

type Origin = Step["child"];

interface Child extends Origin {
  readonly current: () => Run;
  /** An operator has settled the parent's undo step for it, and so has taken it over. */
  isExcused: boolean;
}

const isSame = (one: Origin, other: Origin): boolean => one.stepId === other.stepId && one.token === other.token;

export class FamilyJudge {
  readonly #children: Child[] = [];

  add(origin: Origin, current: () => Run): void {
    if (JSON.stringify(current().plan.definition).includes('"undo":'))
      this.#children.push({ ...origin, current, isExcused: false });
  }

  /** @throws AssertionError */
  observe(run: Run): void {
    if (this.#children.length === 0) return;
    for (const step of run.steps.undos) {
      const isByHand = step.record.by !== undefined && step.record.status !== "failed";
      for (const child of this.#children) child.isExcused ||= isByHand && isSame(child, step.child);
    }
    for (const step of run.steps.byId.values()) {
      if (!step.isAtWork || step.undoneChild !== null) continue;
      const others = this.#children.filter((child) => !isSame(child, step.child));
      const earlier = step.undone === null ? others.filter(({ stepId }) => stepId === step.id) : others;
      assertSettled(earlier, `${run.summary.id} runs ${step.id}`);
    }
    if (hasEnded(run) && run.status !== "completed" && run.steps.undoStatus !== "failed")
      assertSettled(this.#children, `${run.summary.id} has ended with undo: ${run.steps.undoStatus}`);
  }

  /** A child that the parent still waits for holds up its step instead. */
  observeRerun(run: Run): void {
    const isAwaited = ({ stepId, token }: Child): boolean =>
      run.recalls.some((recall) => recall.step === stepId && recall.token === token) ||
      run.steps.byId.get(stepId)?.isAtWork === true;
    assertSettled(
      this.#children.filter((child) => !isAwaited(child)),
      `${run.summary.id} was re-run`,
    );
  }
}

function assertSettled(children: readonly Child[], what: string): void {
  for (const { current, isExcused } of children) {
    const { id, status, undo } = current().summary;
    assert.ok(
      isExcused || (hasEnded({ status }) && undo !== "failed"),
      `${what} while ${id} is ${status}, undo: ${undo}`,
    );
  }
}
