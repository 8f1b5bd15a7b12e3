/** What a run stores, as a reader of format 1 would take it. */
import { expect, it } from "vitest";
import { advance } from "../../../machines/workflows/advance.js";
import { setPaused, updateStep } from "../../../machines/workflows/control.js";
import type { StepDefinition } from "../../../machines/workflows/definition.js";
import { graphOf } from "../../../machines/workflows/graph.js";
import type { Plan } from "../../../machines/workflows/records.js";
import { rerun } from "../../../machines/workflows/rewind.js";
import { Run } from "../../../machines/workflows/run.js";

const IDENTITY = { id: "r", tags: [], parent: null, depth: 0, createdMs: 0 };
const planOf = (steps: readonly StepDefinition[]): Plan => ({
  definition: { steps },
  variables: {},
  context: {},
  maxParallel: 1,
});
const MIRRORS: readonly StepDefinition[] = [
  { id: "ask", map: { over: [1, 2] } },
  { id: "use", dependencies: ["ask"], trigger: "one_success" },
];

function stored(steps: readonly StepDefinition[]): { readonly run: Run; readonly plan: Plan } {
  const run = Run.create(IDENTITY, planOf(steps));
  run.note({ type: "run.created" });
  return { run, plan: run.takeChange("writer")?.plan as Plan };
}

it("stores a run without new features as format 1 does", () => {
  const steps = [
    { id: "a", map: { over: [1] } },
    { id: "b", dependencies: ["a"], signal: "go" },
  ];
  expect(stored(steps).plan).toEqual(planOf(steps));
});

it.each<[string, readonly StepDefinition[]]>([
  ["sleep", [{ id: "a", sleep: 0 }]],
  ["firstOf", [{ id: "a", firstOf: ["go"] }]],
  ["undo", [{ id: "a", undo: "b" }]],
  ["runOnCancel", [{ id: "a", runOnCancel: true }]],
  ["undo in a child", [{ id: "a", workflow: [{ id: "a", undo: "b" }] }]],
  ["a rule over elements", MIRRORS],
])("stores a run with %s so that format 1 cannot build its graph", (_, steps) => {
  const { run, plan } = stored(steps);
  expect(graphOf(plan.definition)).toMatchObject({ reason: "self" });
  expect(new Run(run.summary, { plan, steps: [], recalls: [] }).plan.definition).toEqual({ steps });
});

it("does not load a run of a later format", () => {
  const plan = planOf([{ id: "[format 7]" }, { id: "a" }]);
  expect(() => new Run(stored(MIRRORS).run.summary, { plan, steps: [], recalls: [] })).toThrow("format 7");
});

it("keeps the trigger rules of a run that format 1 started, also in a re-run", () => {
  const run = new Run(stored(MIRRORS).run.summary, { plan: planOf(MIRRORS), steps: [], recalls: [] });
  const failOneElement = (): string | undefined => {
    advance(run);
    updateStep(run, "ask[0]", { status: "completed" });
    updateStep(run, "ask[1]", { status: "failed" });
    advance(run);
    return run.steps.byId.get("use")?.record.status;
  };
  setPaused(run, "resumed", {});
  expect(failOneElement()).toBe("upstream_failed");
  rerun(run, { plan: run.plan, from: ["ask"], downstream: true });
  expect(failOneElement()).toBe("upstream_failed");
});
