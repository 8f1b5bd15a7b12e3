/** Watches one run after every decision, and keeps its own account of what completed and what was undone. */
import assert from "node:assert/strict";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { StepRecord } from "../../../machines/workflows/records.js";
import type { Run } from "../../../machines/workflows/run.js";
import type { Step } from "../../../machines/workflows/step.js";

/** One completion of a step. A rollback can bring the same one back. */
interface Effect {
  readonly position: number;
  /** The token that the idempotency key of its undo is made of. */
  undoKey?: number | undefined;
  isUndone: boolean;
}

export class SagaJudge {
  undosStarted = 0;
  readonly #id: string;
  readonly #seen = new Map<string, StepRecord>();
  readonly #effects = new Map<string, Effect>();

  constructor(id: string) {
    this.#id = id;
  }

  /** @throws AssertionError */
  observe(run: Run): void {
    for (const step of run.steps.byId.values()) {
      const before = this.#seen.get(step.id);
      this.#seen.set(step.id, step.record);
      if (before?.status === step.record.status && before.token === step.record.token) continue;
      if (step.undone === null) this.#declaredStepChanged(run, step, before);
      else if (step.undoneChild === null) this.#undoStepChanged(run, step, step.undone);
    }
    if (run.status === "completed") {
      assert.equal(run.steps.undos.length, 0, `${this.#id} completed with undo steps`);
      for (const step of run.steps.byId.values())
        if (step.record.status === "completed")
          assert.ok(!this.#effectOf(step).isUndone, `${this.#id} completed though ${step.id} was undone`);
    }
  }

  #effectOf({ id, record: { token, endedMs, by, completionOrder } }: Step): Effect {
    const key = JSON.stringify([id, token, endedMs, by, completionOrder]);
    const effect = this.#effects.get(key) ?? { position: this.#effects.size, isUndone: false };
    this.#effects.set(key, effect);
    return effect;
  }

  #declaredStepChanged(run: Run, step: Step, before: StepRecord | undefined): void {
    const { record, definition } = step;
    const at = `${this.#id} ${step.id}`;
    if (record.status === "completed") this.#effectOf(step);
    if (typeof definition.sleep === "number" && record.status === "completed" && record.by === undefined)
      assert.ok((record.endedMs ?? 0) >= (record.startedMs ?? Infinity) + definition.sleep, `${at} woke early`);
    if (!step.isAtWork) return;
    assert.equal(run.steps.undos.length, 0, `${at} starts after the undo began`);
    assert.ok(
      run.status === "running" || definition.runOnCancel === true,
      `${at} starts while the run is ${run.status}`,
    );
    if (before?.startedMs !== undefined || step.group !== null || record.isCleanup === true) return;
    for (const [id, wanted] of Object.entries(definition.when ?? {})) {
      const { status, result } = run.steps.byId.get(id)?.record ?? {};
      if (status === "completed")
        assert.equal((result as { signal: string } | undefined)?.signal, wanted, `${at} is on the wrong branch`);
    }
  }

  #undoStepChanged(run: Run, step: Step, undone: Step): void {
    const at = `${this.#id} ${step.id}`;
    assert.equal(undone.record.status, "completed", `${at} undoes a step that has not completed`);
    const effect = this.#effectOf(undone);
    if (step.record.status === "completed") effect.isUndone = true;
    if (!step.isAtWork) return;
    this.undosStarted += 1;
    assert.ok(!effect.isUndone, `${at} runs though it has completed before`);
    assert.equal(
      step.record.firstToken,
      (effect.undoKey ??= step.record.firstToken),
      `${at} has a new idempotency key`,
    );
    for (const other of run.steps.byId.values()) {
      if (other.undone === null) assert.ok(hasEnded(other.record), `${at} starts while ${other.id} is open`);
      else if (other !== step) assert.ok(!other.isAtWork, `${at} runs beside ${other.id}`);
      if (
        other.undone !== null &&
        (other.undoneChild !== null || this.#effectOf(other.undone).position > effect.position)
      )
        assert.match(other.record.status, /^(completed|skipped)$/, `${at} starts before ${other.id}`);
    }
  }
}
