/**
 * A seeded simulation of sleeps, branches, clean-up and undo steps on the pure machine, with child runs, takeovers and
 * an operator. `SagaJudge` checks the invariants after each version, and the run must end with everything undone.
 */
import assert from "node:assert/strict";
import { advance } from "../../../machines/workflows/advance.js";
import {
  type AttemptOutcome,
  type AttemptRules,
  endAttempt,
  ringAlarms,
  startSteps,
  takeOver,
} from "../../../machines/workflows/attempts.js";
import {
  cancelChild,
  type ChildEnd,
  childOrderOf,
  directChild,
  recallKey,
  settleRecalls,
  undoOutcome,
  withChildUndo,
} from "../../../machines/workflows/children.js";
import { cancel, setPaused, signal, updateStep } from "../../../machines/workflows/control.js";
import { signalsOf, type StepDefinition } from "../../../machines/workflows/definition.js";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import { type RunChange, snapshotOf } from "../../../machines/workflows/records.js";
import { stepError } from "../../../machines/workflows/retry.js";
import { rerun, rollBack } from "../../../machines/workflows/rewind.js";
import { Run } from "../../../machines/workflows/run.js";
import type { Step } from "../../../machines/workflows/step.js";
import { retryUndo, unsettledChildren } from "../../../machines/workflows/undo.js";
import { explain, stateOf } from "../../../machines/workflows/views.js";
import { seededRandom } from "../../../src/testing/world/prng.js";
import type { Random } from "../../../src/base/time/clock.js";
import { checkStoredWorkflow } from "../../../src/workflows/definition/definition-checks.js";
import { TRIGGER_RULES } from "../../../machines/workflows/trigger-rules.js";
import { pick } from "../simulation/dags.js";
import { FamilyJudge } from "./family-judge.js";
import { SagaJudge } from "./saga-judge.js";

const COMPLETED: AttemptOutcome = { status: "completed", result: 1 };
const OUTCOMES: readonly AttemptOutcome[] = [
  ...Array.from({ length: 8 }, () => COMPLETED),
  { status: "failed", error: { name: "Error", message: "again" } },
  { status: "failed", error: { name: "Error", message: "never", isFinal: true } },
  { status: "lost", reason: "gone" },
  { status: "skipped", reason: "not needed" },
];

const UNDO_OUTCOMES: readonly AttemptOutcome[] = [
  ...OUTCOMES,
  ...Array.from(
    { length: 3 },
    () => ({ status: "failed", error: { name: "Error", message: "no", isFinal: true } }) as const,
  ),
];

const CHILD_FIELDS: readonly Partial<StepDefinition>[] = [
  { retry: { initialDelayMs: 0 } },
  { retry: { initialDelayMs: 0 }, timeoutMs: 600 },
  { timeoutMs: 600, allowFailure: true },
  { map: { over: [0, 1] } },
  { undo: "undo", timeoutMs: 900 },
];

function randomSaga(random: Random, depth: number): readonly StepDefinition[] {
  const steps: StepDefinition[] = [];
  for (let count = pick(random, depth === 0 ? [3, 6, 9] : [2, 3]); count > 0; count -= 1) {
    const id = `s${steps.length}`;
    const dependencies = steps.filter(() => random() < 1.5 / steps.length).map((step) => step.id);
    const wait = steps.findLast(({ firstOf }) => firstOf !== undefined);
    const when = wait !== undefined &&
      random() < 0.4 && { when: { [wait.id]: pick(random, [...signalsOf(wait), "timeout"]) } };
    const base = { id, dependencies, trigger: random() < 0.7 ? "all_success" : pick(random, TRIGGER_RULES), ...when };
    const undoable = { ...base, undo: { type: "undo", retry: { maxAttempts: 2, initialDelayMs: 100 } } };
    steps.push(
      pick<StepDefinition>(random, [
        base,
        undoable,
        { ...undoable, retry: {}, timeoutMs: 2_000 },
        { ...undoable, map: { over: [0, 1, 2], maxParallel: 2 } },
        { ...base, sleep: pick(random, [0, 700, 4e10]) },
        { ...base, firstOf: [`${id}.yes`, `${id}.no`], timeoutMs: 900 },
        { ...base, runOnCancel: true, ...(random() < 0.3 && { map: { over: [0, 1] } }) },
        depth < 2 ? { ...base, workflow: randomSaga(random, depth + 1) } : undoable,
        depth < 2 ? { ...base, workflow: randomSaga(random, depth + 1), ...pick(random, CHILD_FIELDS) } : undoable,
      ]),
    );
  }
  return steps;
}

interface Member {
  run: Run;
  readonly history: RunChange[];
  readonly judge: SagaJudge;
  readonly family: FamilyJudge;
}

class SagaWorld {
  readonly members = new Map<string, Member>();
  readonly #random: Random;
  readonly #rules: AttemptRules;
  nowMs = 0;
  /** The faults are over: every attempt succeeds. */
  isCalm = false;

  constructor(random: Random) {
    this.#random = random;
    this.#rules = { random, interruptionsMax: 3, canRun: () => true };
  }

  start(id: string, steps: readonly StepDefinition[]): Member {
    const plan = { definition: { steps }, variables: {}, context: {}, maxParallel: pick(this.#random, [1, 10]) };
    const run = Run.create({ id, tags: [], parent: null, depth: 0, createdMs: this.nowMs }, plan);
    const member = { run, history: [], judge: new SagaJudge(id), family: new FamilyJudge() };
    this.members.set(id, member);
    this.commit(member, () => setPaused(run, "resumed", {}));
    return member;
  }

  /** Decides and stores one version. Sometimes the next one is decided on a copy that was loaded from the history. */
  commit(member: Member, decide: (run: Run) => unknown): void {
    const { run, history, judge, family } = member;
    run.nowMs = this.nowMs;
    for (const stage of [decide, () => ringAlarms(run, this.#rules), () => startSteps(run, this.#rules)]) {
      stage(run);
      judge.observe(run);
      advance(run);
      judge.observe(run);
      family.observe(run);
    }
    const change = run.takeChange("writer");
    if (change === null) return;
    history.push(JSON.parse(JSON.stringify(change)) as RunChange);
    const loaded = new Run(run.summary, snapshotOf(history));
    advance(loaded);
    assert.deepEqual(loaded.summarize(loaded.version), run.summary, "the history differs from the run in memory");
    if (this.#random() < 0.3) member.run = loaded;
  }

  /** Ends one attempt of each run at most, so that the judge sees the order of completions. */
  work(): void {
    for (const member of this.members.values()) {
      this.#recall(member);
      const atWork = [...member.run.steps.byId.values()].filter((step) => step.isAtWork);
      const step = pick(this.#random, atWork) as Step | undefined;
      const outcome = step === undefined ? null : this.#outcomeOf(member, step);
      this.commit(
        member,
        (run) => step !== undefined && outcome !== null && endAttempt(run, step, outcome, this.#rules),
      );
    }
  }

  operate(member: Member): void {
    const random = this.#random;
    const step = pick(random, [...member.run.steps.byId.values()]);
    const mode = pick(random, ["graceful", "immediate"] as const);
    const earlier = pick(random, member.history).version;
    const commands: readonly ((run: Run) => unknown)[] = [
      (run) => signal(run, pick(random, signalsOf(step.definition)) ?? "none", 1, { by: "x" }),
      (run) =>
        setPaused(run, pick(random, ["paused", "resumed", "resumed"] as const), pick(random, [{}, { step: step.id }])),
      (run) => random() < 0.4 && cancel(run, random() < 0.5 ? { mode } : { mode, branch: step.id }),
      (run) => updateStep(run, step.id, { status: pick(random, ["completed", "failed", "skipped"] as const), by: "x" }),
      (run) => retryUndo(run, {}),
      (run) => this.#rerun(member, run, pick(random, [null, null, [step.id]])),
      (run) =>
        random() < 0.4 &&
        rollBack(run, new Run({ ...run.summary, version: earlier }, snapshotOf(member.history.slice(0, earlier))), {}),
      (run) => takeOver(run, "next", this.#rules),
      (run) => explain(run, []) && stateOf(run),
    ];
    if (random() < 0.1) this.commit(pick(random, [...this.members.values()]), (run) => retryUndo(run, {}));
    else this.commit(member, pick(random, commands));
  }

  #rerun({ family }: Member, run: Run, from: readonly string[] | null): void {
    const settledChildren = unsettledChildren(run).flatMap(({ id }) => {
      const child = (this.members.get(id) as Member).run;
      return hasEnded(child) && child.summary.undo !== "failed" ? id : [];
    });
    const result = rerun(run, { plan: run.plan, from, downstream: this.#random() < 0.7, settledChildren });
    if (typeof result !== "string") family.observeRerun(run);
  }

  /** Resumes whatever is paused and retries a failed undo. */
  release(member: Member): void {
    this.commit(member, (run) => {
      setPaused(run, "resumed", {});
      for (const { id, isPaused } of run.steps.byId.values()) if (isPaused) setPaused(run, "resumed", { step: id });
      retryUndo(run, {});
    });
  }

  childOf(run: Run, { stepId, token }: Step["child"]): Member | undefined {
    return this.members.get(`${run.summary.id}/${stepId}.${token}`);
  }

  #recall(member: Member): void {
    const ends = new Map<string, ChildEnd | null>();
    for (const recall of member.run.recalls) {
      const child = this.childOf(member.run, { stepId: recall.step, token: recall.token });
      if (child !== undefined) this.commit(child, (run) => cancelChild(run, { mode: "immediate" }));
      if (child === undefined || recall.isAwaited !== true) ends.set(recallKey(recall), null);
      else if (hasEnded(child.run)) ends.set(recallKey(recall), child.run.summary);
    }
    if (ends.size > 0) this.commit(member, (run) => settleRecalls(run, ends));
  }

  #outcomeOf({ run: parent, family }: Member, step: Step): AttemptOutcome | null {
    if (step.vertex.kind !== "workflow")
      return this.isCalm ? COMPLETED : pick(this.#random, step.undone === null ? OUTCOMES : UNDO_OUTCOMES);
    const order = childOrderOf(step);
    const found = this.childOf(parent, step.child);
    assert.ok(found !== undefined || order.action !== "undo", `${step.id} has no child to undo`);
    const child =
      found ??
      this.start(
        `${parent.summary.id}/${step.child.stepId}.${step.child.token}`,
        step.definition.workflow as StepDefinition[],
      );
    if (found === undefined) family.add(step.child, () => child.run);
    this.commit(child, (run) => directChild(run, order, "parent"));
    if (step.record.isCancelling === true) this.commit(child, (run) => cancelChild(run, { mode: "graceful" }));
    const { summary } = child.run;
    if (!hasEnded(summary)) return null;
    if (order.action === "undo") return undoOutcome(summary);
    if (summary.status === "completed") return withChildUndo(COMPLETED, summary);
    const error = stepError(summary.status === "failed" ? "CHILD_FAILED" : "CHILD_CANCELLED", "");
    return withChildUndo({ status: "failed", error }, summary);
  }
}

/** Every completed step of a run that failed or was cancelled has an undo step that ended, also inside its children. */
function assertUndone(world: SagaWorld, run: Run): void {
  for (const step of run.steps.byId.values()) {
    if (step.record.status !== "completed" || step.isGroup || step.undone !== null) continue;
    const undo = run.steps.byId.get(`${step.id}[undo]`)?.record;
    const { definition, record } = step;
    if (definition.undo !== undefined) {
      assert.match(undo?.status ?? "missing", /completed|skipped/, `the undo of ${run.summary.id} ${step.id}`);
      continue; // a step's own undo replaces that of its child
    }
    const child = definition.workflow === undefined ? undefined : world.childOf(run, step.child);
    if (child !== undefined && record.by === undefined && undo?.by === undefined) assertUndone(world, child.run);
  }
}

/** Returns how many undo steps started, so that a test can tell that the seeds reach them. @throws AssertionError */
export function runSaga(seed: number): number {
  const random = seededRandom(seed);
  const steps = randomSaga(random, 0);
  checkStoredWorkflow(steps);
  const world = new SagaWorld(random);
  const root = world.start("root", steps);
  const operatorShare = pick(random, [0, 0.15, 0.4]);
  for (let round = 0; round < 60; round += 1) {
    world.nowMs += pick(random, [0, 50, 300]);
    if (random() < operatorShare) world.operate(root);
    else world.work();
  }
  world.isCalm = true;
  const all = (): readonly Member[] => [...world.members.values()];
  const isSettled = (): boolean =>
    all().every(({ run }) => hasEnded(run) && run.summary.undo !== "failed" && run.recalls.length === 0);
  for (let round = 0; !isSettled(); round += 1) {
    assert.ok(round < 500, `it does not end: ${explain(root.run, []).explanation}`);
    const runs = all().map(({ run }) => run);
    const isIdle = runs.every((run) => run.steps.running === (run.steps.waits.get("workflow") ?? 0));
    world.nowMs += isIdle && round % 8 === 7 ? 4e10 : 200;
    for (const member of all()) world.release(member);
    world.work();
  }
  for (const { run } of all()) if (run.status !== "completed") assertUndone(world, run);
  return all().reduce((sum, { judge }) => sum + judge.undosStarted, 0);
}
