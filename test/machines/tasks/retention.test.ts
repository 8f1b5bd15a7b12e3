/** How long dead tasks are kept, and delays of a year. */
import { expect, it } from "vitest";
import type { TasksOptions } from "../../../machines/tasks/requests.js";
import { TaskBoard } from "./kit.js";

const DAY_MS = 86_400_000;

function withDead(options: TasksOptions, ...ids: readonly string[]): TaskBoard {
  const board = new TaskBoard(options);
  board.register("a");
  for (const id of ids) {
    board.create(id, { idempotencyKey: `key ${id}` });
    board.fail("a", board.given("a")[0]?.token ?? 0, true);
  }
  return board;
}

it.for<readonly [TasksOptions, number]>([
  [{}, 7 * DAY_MS],
  [{ endedMs: 400 * DAY_MS }, 400 * DAY_MS],
  [{ deadMs: 1_000 }, 1_000],
])("with %j a dead task is kept for %i ms, and then leaves nothing", ([options, keptMs]) => {
  const board = withDead(options, "x");
  board.pass(keptMs - 1);
  expect(board.see("x")).toBe("dead");
  board.pass(1);
  expect(board.tables.names.filter((name) => /^(dead|tasks|ends|keys|failures)/.test(name))).toEqual([]);
});

it("deadMax evicts the oldest dead tasks", () => {
  const board = withDead({ endedMax: 1, deadMax: 2 }, "1", "2", "3", "4");
  expect(["1", "2", "3", "4"].map((id) => board.view.has(id))).toEqual([false, true, true, true]);
});

function complete(board: TaskBoard, id: string, input: unknown): void {
  board.create(id, { input });
  board.complete("a", board.given("a")[0]?.token ?? 0);
}

it("endedBytesMax deletes the oldest large tasks, and keeps the small ones", () => {
  const board = withDead({ endedBytesMax: 5_000 });
  complete(board, "small", "x");
  for (const id of ["1", "2"]) complete(board, id, "x".repeat(2_000));
  complete(board, "3", "x".repeat(2_000));
  expect(["small", "1", "2", "3"].map((id) => board.view.has(id))).toEqual([true, false, true, true]);
  board.pass(DAY_MS);
  expect(board.tables.names.filter((name) => /^(large|spent)/.test(name))).toEqual([]);
});

it("dead tasks beyond endedBytesMax stay, and only a type that keeps dying is rejected until there is room", () => {
  const board = withDead({ endedBytesMax: 250_000 });
  const ids = Array.from({ length: 300 }, (_, place) => `dead-${place}`);
  const died = ids.filter((id) => {
    if (
      board.ask("boss", { type: "task.create", task: { id, type: "t", input: "x".repeat(2_000) } }) === "TOO_MANY_TASKS"
    )
      return false;
    board.fail("a", board.given("a")[0]?.token ?? 0, true);
    return true;
  });
  expect([died.length < ids.length, died.every((id) => board.see(id) === "dead")]).toEqual([true, true]);
  const create = (type: string) => board.ask("boss", { type: "task.create", task: { id: type, type } });
  expect(create("t")).toBe("TOO_MANY_TASKS");
  expect(create("healthy")).toMatchObject({ type: "task.created" });
  for (const id of died.slice(0, 100)) board.ask("boss", { type: "task.delete", task: id, reason: "" });
  expect(create("t")).toMatchObject({ type: "task.created" });
  board.pass(7 * DAY_MS);
  expect(board.tables.names.filter((name) => /^(large|late)/.test(name))).toEqual([]);
});

it("an id that release 0.1.0 has reused hides the archived task", () => {
  const board = withDead({ endedMax: 1 }, "x", "y");
  board.tables.apply({ table: "tasks", key: "x", value: ["t", { delayMs: DAY_MS }, null, "boss", board.nowMs, null] });
  expect(board.describe("x")).toMatchObject({ state: "delayed", failures: [] });
  expect(board.ask("", { type: "task.stats" })).toMatchObject({ stats: { tasks: { dead: 1, delayed: 1 } } });
});

it("a task is due after a year, and not before", () => {
  const board = withDead({});
  board.create("x", { runAtMs: board.nowMs + 365 * DAY_MS });
  board.pass(365 * DAY_MS - 1);
  expect(board.see("x")).toBe("delayed");
  board.pass(1);
  expect(board.see("x")).toBe("running a");
});
