/** The task machine opens the tables of every stored version, and raises that version. */
import { expect, test } from "vitest";
import { createTasks } from "../../machines/tasks/tasks.js";
import { MachineSteps } from "../../src/log/machine-steps.js";
import { TaskBoard } from "../machines/tasks/kit.js";

/** Stores one task under this version, and begins a term on those tables. */
function beginOn(version: number): unknown {
  const { tables, facts } = new TaskBoard();
  const writer = new MachineSteps({ ...createTasks(), version });
  const request = { type: "task.create", task: { id: "x", type: "t" } } as const;
  for (const change of writer.begin("log", tables, facts).changes ?? []) tables.apply(change);
  for (const change of writer.decide(tables, { request, lease: "a", caller: "a" }, facts).changes ?? [])
    tables.apply(change);
  return new MachineSteps(createTasks()).begin("log", tables, facts).changes;
}

test.for([2, 3, 4, 5])("tables of version %i open, and get version 6", (version) => {
  expect(beginOn(version)).toEqual([{ table: "$versions", key: "tasks", value: 6 }]);
});

test("tables of version 1 with a task are rejected", () => {
  expect(() => beginOn(1)).toThrow("which version 6 cannot read");
});

test("tables of a later version are rejected", () => {
  expect(() => beginOn(7)).toThrow(expect.objectContaining({ code: "LOG_TOO_NEW" }));
});
