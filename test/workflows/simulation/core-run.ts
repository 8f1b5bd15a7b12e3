/**
 * The pure core by itself, which takes far more commands a second than a tree: after each one, a run that is loaded from its history must
 * stand as the one in memory does, and in the end it must end.
 */
import assert from "node:assert/strict";
import { advance } from "../../../machines/workflows/advance.js";
import {
  type AttemptOutcome,
  endAttempt,
  ringAlarms,
  startSteps,
  takeOver,
} from "../../../machines/workflows/attempts.js";
import { cancel, setPaused, signal, updateStep } from "../../../machines/workflows/control.js";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import { type RunChange, snapshotOf } from "../../../machines/workflows/records.js";
import { rerun, rollBack } from "../../../machines/workflows/rewind.js";
import { Run } from "../../../machines/workflows/run.js";
import { seededRandom } from "../../../src/testing/world/prng.js";
import { pick, randomSteps } from "./dags.js";
import { judgeHistory } from "./judge.js";

const OUTCOMES: readonly AttemptOutcome[] = [
  { status: "completed", result: [1, 2] },
  { status: "completed", result: 1 },
  { status: "completed" },
  { status: "failed", error: { name: "Error", message: "no" } },
  { status: "failed", error: { name: "Error", message: "never", isFinal: true } },
  { status: "unrunnable", reason: "nobody" },
  { status: "skipped", reason: "not needed" },
];

/** @throws AssertionError, and whatever the core throws */
export function runCore(seed: number): void {
  const random = seededRandom(seed);
  const rules = { random, interruptionsMax: 2, canRun: () => true };
  const maxParallel = pick(random, [1, 3, 10]);
  const limits = () => pick(random, [{}, {}, { timeoutMs: 300 }, { totalTimeoutMs: 900 }]);
  const newPlan = () => ({
    definition: {
      steps: randomSteps(random).map((step) => (step.sleep === undefined ? Object.assign(step, limits()) : step)),
    },
    variables: {},
    context: {},
    maxParallel,
  });
  const run = Run.create({ id: "r", tags: [], parent: null, depth: 0, createdMs: 0 }, newPlan());
  const history: RunChange[] = [];
  const load = (version: number): Run => new Run(run.summary, snapshotOf(history.slice(0, version)));
  const all = () => [...run.steps.byId.values()];
  const any = (): string => pick(random, all()).id;
  const scope = () => pick(random, [{}, { step: any() }, { branch: any() }]);
  const again = (plan = run.plan) =>
    typeof rerun(run, { plan, from: pick(random, [null, [any()]]), downstream: random() < 0.5 }) === "string" ||
    run.note({ type: "run.rerun" });
  const work = (): void => {
    for (const step of all()) if (step.isAtWork && random() < 0.6) endAttempt(run, step, pick(random, OUTCOMES), rules);
  };
  const release = (): void => {
    setPaused(run, "resumed", {});
    for (const { id, isPaused } of all()) if (isPaused) setPaused(run, "resumed", { step: id });
    for (const { id, record } of all()) if (record.status === "waiting") signal(run, id, [1], { by: "x" });
  };
  const commands = [
    () => setPaused(run, "paused", scope()),
    () => setPaused(run, "resumed", scope()),
    () =>
      random() < 0.5 &&
      cancel(run, { mode: pick(random, ["graceful", "immediate"] as const), ...(random() < 0.9 && { branch: any() }) }),
    () =>
      updateStep(run, any(), {
        status: pick(random, ["completed", "failed", "skipped"] as const),
        result: [1],
        by: "x",
      }),
    () => signal(run, any(), 1, { by: "x" }),
    () => again(),
    () => random() < 0.3 && again(newPlan()),
    () => rollBack(run, load(pick(random, history).version), {}),
    () => takeOver(run, "next", rules),
    release,
  ];
  const commit = (command: () => unknown): void => {
    run.nowMs += pick(random, [0, 50, 200]);
    for (const decide of [command, () => ringAlarms(run, rules)]) {
      decide();
      advance(run);
    }
    startSteps(run, rules);
    run.note({ type: "tick" });
    history.push(run.takeChange("w") as RunChange);
    const loaded = load(history.length);
    advance(loaded);
    assert.deepEqual(
      loaded.summarize(loaded.version),
      run.summary,
      `version ${run.version} is not what its history says`,
    );
  };
  commit(release);
  for (let count = 0; count < 60; count += 1) commit(random() < 0.5 ? work : pick(random, commands));
  for (let count = 0; count < 1_000 && !hasEnded(run); count += 1, run.nowMs += 5_000)
    commit(count % 2 === 0 ? release : work);
  assert.ok(
    hasEnded(run),
    `it does not end: ${JSON.stringify(run.steps.records.filter((record) => !hasEnded(record)))}`,
  );
  judgeHistory("r", history);
}
