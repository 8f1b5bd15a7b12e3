/** Snoozing and rescheduling. */
import { expect, test } from "vitest";
import type { RequestOf } from "../../../machines/tasks/requests.js";
import { judge } from "./judge.js";
import { TaskBoard } from "./kit.js";

const ONE = { key: "account", max: 1 };
const DAY_MS = 86_400_000;

function withWorker(): TaskBoard {
  const board = new TaskBoard();
  board.register("w");
  return board;
}

function tokenOf(board: TaskBoard, id: string): number {
  return board.view.stand(id).token ?? 0;
}

function snooze(board: TaskBoard, id: string, retryAfterMs: number): void {
  const error = { message: "", retryAfterMs };
  board.ask("w", { type: "task.fail", token: tokenOf(board, id), error, isFinal: false, isSnooze: true });
  judge(board);
}

function reschedule(board: TaskBoard, task: string, due: Partial<RequestOf<"task.reschedule">>): unknown {
  const answer = board.ask("boss", { type: "task.reschedule", task, reason: "", ...due });
  return typeof answer !== "string" && answer.type === "task.rescheduled" ? answer.isChanged : answer;
}

test.each([0, 1])("a snooze after %i failures keeps the attempts, and waitMs counts from its end", (attempts) => {
  const board = withWorker();
  board.create("a", { waitMs: 500 });
  if (attempts > 0) board.fail("w", tokenOf(board, "a"));
  board.pass(1_000);
  snooze(board, "a", DAY_MS);
  expect(board.describe("a")).toMatchObject({ state: "delayed", attempts, dueMs: board.nowMs + DAY_MS });
  expect(board.describe("a").explanation).toMatch(/^its handler snoozed it/);
  board.pass(DAY_MS - 1);
  expect(board.see("a")).toBe("delayed");
  board.pass(1);
  expect(board.describe("a")).toMatchObject({ state: "running", attempts, failures: { length: attempts } });
  expect(board.trail()).toContain("task.snoozed a");
});

test.each([0, 50])("a snooze of %i ms gives the slot and the limit to the next task", (delayMs) => {
  const board = withWorker();
  for (const id of ["a", "b"]) board.create(id, { limit: ONE });
  snooze(board, "a", delayMs);
  expect(board.see("b")).toBe("running w");
});

test("under a limit of 1, a snoozed task returns behind the tasks that were due before it", () => {
  const board = withWorker();
  for (const id of ["a", "b", "c"]) board.create(id, { limit: ONE });
  snooze(board, "a", 50);
  board.pass(50);
  board.complete("w", tokenOf(board, "b"));
  expect([board.see("c"), board.see("a")]).toEqual(["running w", "limited"]);
});

test("a task that was replaced while it ran is cancelled by its snooze", () => {
  const board = withWorker();
  for (const id of ["a", "b"]) board.create(id, { replace: { key: "k" } });
  snooze(board, "a", 50);
  expect([board.see("a"), board.see("b")]).toEqual(["cancelled", "running w"]);
});

test("only a delayed task is rescheduled", () => {
  const board = withWorker();
  for (const id of ["ended", "running", "waiting"]) board.create(id);
  board.complete("w", tokenOf(board, "ended"));
  for (const id of ["ended", "running", "waiting", "unknown"]) {
    expect(reschedule(board, id, { delayMs: 50 })).toBe(false);
    expect(board.changes).toEqual([]);
  }
});

test("a retry is postponed and run now, with its attempts", () => {
  const board = withWorker();
  board.create("a", { waitMs: 500 });
  board.fail("w", tokenOf(board, "a"));
  const dueMs = board.nowMs + DAY_MS;
  expect(reschedule(board, "a", { runAtMs: dueMs })).toBe(true);
  board.pass(1_000);
  expect(board.describe("a")).toMatchObject({ state: "delayed", dueMs });
  expect(board.describe("a").explanation).toMatch(/^attempt 1 of 2 failed/);
  reschedule(board, "a", { runAtMs: 0 });
  board.pass(0);
  expect(board.describe("a")).toMatchObject({ state: "running", attempts: 1 });
});

test("a redrive does not bring back the date that a task had before it was rescheduled", () => {
  const board = withWorker();
  board.create("a", { runAtMs: board.nowMs + DAY_MS });
  reschedule(board, "a", { delayMs: 0 });
  board.pass(0);
  board.fail("w", tokenOf(board, "a"), true);
  board.ask("boss", { type: "task.redrive", id: "a" });
  expect(board.see("a")).toBe("running w");
});

test("under a limit of 1, a rescheduled task has the place of its new due time", () => {
  const board = withWorker();
  board.create("first", { limit: ONE });
  for (const [id, delayMs] of Object.entries({ a: 10, b: 20, c: DAY_MS })) board.create(id, { limit: ONE, delayMs });
  reschedule(board, "a", { delayMs: 30 });
  reschedule(board, "c", { delayMs: 0 });
  board.pass(30);
  for (const id of ["first", "c", "b", "a"]) {
    expect(board.see(id)).toBe("running w");
    board.complete("w", tokenOf(board, id));
    board.pass(0);
  }
});

test("a retry that is run now still waits for its timed-out handler", () => {
  const board = withWorker();
  board.register("v");
  board.create("a", { runMs: 100, backoffMs: DAY_MS });
  const { worker, token } = board.view.stand("a");
  board.ask(worker ?? "", { type: "task.overdue", token: token ?? 0 });
  reschedule(board, "a", { delayMs: 0 });
  board.pass(100);
  expect(board.see("a")).toBe("delayed");
  board.complete(worker ?? "", token ?? 0);
  expect(board.describe("a").state).toBe("running");
});
