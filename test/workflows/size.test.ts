/** Definitions that are small in memory and too large to store. */
import { expect, it } from "vitest";
import { parallel, sequential, type StepDefinition } from "../../src/workflows.js";
import { checkWorkflow } from "../../src/workflows/definition/definition-checks.js";

function stage(name: string, length: number, more: () => object = () => ({})): StepDefinition[] {
  return parallel(Array.from({ length }, (_, index) => ({ id: `${name}${index}`, ...more() })));
}

const LONG = "x".repeat(190);

it("builds wide stages with one list of dependencies for each, also when they are nested", () => {
  const steps = sequential("a", sequential(stage("b", 300), stage("c", 300)), stage("d", 300));
  expect(new Set(steps.map(({ dependencies }) => dependencies)).size).toBe(4);
  expect(steps.at(-1)?.dependencies).toEqual(stage("c", 300).map(({ id }) => id));
});

it("rejects too many steps by their number, before it lists their dependencies", () => {
  const steps = sequential(stage("a", 51_000), stage("b", 51_000));
  expect(() => checkWorkflow(steps)).toThrow("workflow.steps.length must be a number from 1 to 100000, got 102000");
  expect(() => checkWorkflow([{ id: "child", workflow: steps }])).toThrow("workflow.steps[0].workflow.steps.length");
});

it("rejects dependencies that cannot be stored, also in repeated children and in lists that are not shared", () => {
  const rule = "must be at most 536870912 bytes as JSON";
  expect(() => checkWorkflow(sequential(stage(LONG, 2_000), stage("b", 2_000)))).toThrow(rule);
  const child = sequential(stage(LONG, 200), stage("b", 200));
  expect(() => checkWorkflow(stage("child", 100, () => ({ workflow: child })))).toThrow(rule);
  const withOwnLists = stage("b", 2_000, () => ({ dependencies: ["elsewhere"] }));
  expect(() => sequential(stage(LONG, 2_000), withOwnLists)).toThrow(rule);
});

it("accepts shared dependencies beyond the 64 MiB that other repeated values may take", () => {
  const checked = checkWorkflow(sequential(stage(LONG, 600), stage("b", 600)));
  expect("steps" in checked && checked.steps.at(-1)?.dependencies?.length).toBe(600);
});
