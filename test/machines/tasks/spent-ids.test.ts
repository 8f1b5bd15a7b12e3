/** The ids and keys of tasks that a bound has deleted before their time. */
import { expect, it } from "vitest";
import type { TasksOptions, TaskWish } from "../../../machines/tasks/requests.js";
import { TaskBoard } from "./kit.js";

const HOUR_MS = 3_600_000;

function create(board: TaskBoard, task: Partial<TaskWish>) {
  return board.ask("boss", { type: "task.create", task: { id: "new", type: "t", ...task } });
}

/** The bound has deleted the task `x`, whose key is `k`. */
function afterCut(options: TasksOptions = { endedMax: 1 }): TaskBoard {
  const board = new TaskBoard(options);
  board.register("a");
  for (const task of [{ id: "x", idempotencyKey: "k" }, { id: "y" }, { id: "z" }]) {
    create(board, { ...task, input: "x".repeat(2_000) });
    const token = board.given("a")[0]?.token ?? 0;
    if (options.deadMax === undefined) board.complete("a", token);
    else board.fail("a", token, true);
  }
  expect(board.view.has("x")).toBe(false);
  return board;
}

it.for<TasksOptions>([{ endedMax: 1 }, { endedBytesMax: 3_000 }, { endedMax: 1, deadMax: 1 }])(
  "with %j, an id and a key hold for endedMs, and then leave nothing",
  (options) => {
    const board = afterCut(options);
    board.pass(HOUR_MS - 1);
    expect(create(board, { id: "x" })).toEqual({ type: "task.known", id: "x" });
    expect(create(board, { idempotencyKey: "k" })).toEqual({ type: "task.known", id: "x" });
    expect(create(board, { id: "x", type: "other" })).toEqual({ type: "task.known", id: "x", otherType: "t" });
    board.pass(1);
    expect(create(board, { id: "x", idempotencyKey: "k" })).toMatchObject({ type: "task.created" });
    board.pass(HOUR_MS);
    expect(board.tables.names.filter((name) => name.startsWith("spent"))).toEqual([]);
  },
);

it("delete frees the id and the key", () => {
  const board = afterCut();
  expect(board.ask("boss", { type: "task.delete", task: "x", reason: "" })).toMatchObject({ existed: true });
  expect(create(board, { id: "x", idempotencyKey: "k" })).toMatchObject({ type: "task.created" });
});

it("generated ids are not kept", () => {
  const board = new TaskBoard({ endedMax: 1 });
  board.register("a");
  const tasks = [1, 2].map((sequence) => ({ sequence, id: `till-${sequence}`, atMs: 0, task: { id: "", type: "t" } }));
  board.ask("boss", { type: "handoff.enqueue", source: "till/0", tasks });
  for (const id of ["z.1", "z.2"]) board.ask("35", { type: "task.create", task: { id, type: "t" } });
  for (let count = 0; count < 4; count += 1) board.complete("a", board.given("a")[0]?.token ?? 0);
  expect(["till-1", "till-2", "z.1", "z.2"].map((id) => board.view.has(id))).toEqual([false, false, false, true]);
  expect(board.tables.size("spent ids")).toBe(0);
});

it("reads the rows that release 0.13.0 stores", () => {
  const board = new TaskBoard({});
  board.tables.apply({ table: "spent ids", key: "x", value: ["t", board.nowMs, "k"] });
  board.tables.apply({ table: "spent keys", key: "k", value: "x" });
  expect(create(board, { idempotencyKey: "k" })).toEqual({ type: "task.known", id: "x" });
});

it("reads the late deaths that release 0.13.0 stores", () => {
  const board = new TaskBoard({ endedBytesMax: 1_000 });
  board.register("a");
  create(board, { id: "x", input: "x".repeat(2_000) });
  board.fail("a", board.given("a")[0]?.token ?? 0, true);
  board.tables.apply({ table: "late deaths", key: "other", value: 100 });
  expect(create(board, { type: "other" })).toBe("TOO_MANY_TASKS");
});

it("reads the unnamed task that release 0.13.0 stores", () => {
  const board = new TaskBoard({ endedMax: 1 });
  board.register("a");
  for (const id of ["till-1", "z"]) create(board, { id });
  board.tables.apply({ table: "tasks", key: "till-1", value: ["t", { isUnnamed: true }, null, "", board.nowMs, null] });
  for (let count = 0; count < 2; count += 1) board.complete("a", board.given("a")[0]?.token ?? 0);
  expect([board.view.has("till-1"), board.tables.size("spent ids")]).toEqual([false, 0]);
});
