/** The task tables stay readable by a root of the previous release until flow control is used. */
import { expect, test } from "vitest";
import type { TaskRequest } from "../../machines/tasks/requests.js";
import { createTasks } from "../../machines/tasks/tasks.js";
import { MachineSteps } from "../../src/log/machine-steps.js";
import { TaskBoard } from "../machines/tasks/kit.js";

/** Whether a machine that knows only this version can take over after this request. */
function isOpenAfter(request: TaskRequest, latestVersion = 2): boolean {
  const { tables, facts } = new TaskBoard();
  const current = new MachineSteps(createTasks());
  for (const change of current.begin("log", tables, facts).changes ?? []) tables.apply(change);
  for (const change of current.decide(tables, { request, lease: "a", caller: "a" }, facts).changes ?? [])
    tables.apply(change);
  expect(current.begin("log", tables, facts).changes).toEqual([]);
  try {
    new MachineSteps({ ...createTasks(), latestVersion }).begin("log", tables, facts);
    return true;
  } catch (error) {
    expect(error).toMatchObject({ code: "LOG_TOO_NEW" });
    return false;
  }
}

test.for<readonly [object, boolean]>([
  [{ runAtMs: 9e12, attemptsMax: 2, runMs: 5 }, true],
  [{ rateLimit: { key: "k", max: 1, perMs: 1 } }, false],
  [{ debounce: { key: "k", delayMs: 1 } }, false],
  [{ replace: { key: "k" } }, false],
  [{ retry: { jitter: 1 } }, false],
])("after a task with %j an older root can take over: %s", ([terms, isOpen]) => {
  expect(isOpenAfter({ type: "task.add", task: { id: "x", type: "t", ...terms } })).toBe(isOpen);
});

test.for<readonly [object, boolean]>([
  [{ limit: { key: "k", max: 1 }, rateLimit: { key: "k", max: 1, perMs: 1 } }, true],
  [{ fairKey: "k" }, false],
  [{ limits: [{ key: "k", max: 1 }] }, false],
])("after a task with %j a root without fair keys can take over: %s", ([terms, isOpen]) => {
  expect(isOpenAfter({ type: "task.submit", task: { id: "x", type: "t", ...terms } }, 4)).toBe(isOpen);
});

test("after a pause an older root stands back", () => {
  expect(isOpenAfter({ type: "type.pause", taskType: "t", reason: "" })).toBe(false);
});
