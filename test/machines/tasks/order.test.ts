/** The order under a limit of 1 (TK14), and turns between old and urgent tasks (TK15). */
import { describe, expect, test } from "vitest";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import { judge } from "./judge.js";
import { TaskBoard } from "./kit.js";

const ONE = { key: "account", max: 1 };
const TYPES = ["t", "u"];
const KEYED: readonly (readonly [string, Partial<TaskWish>])[] = [
  ["limit", { limit: ONE }],
  ["limits", { limits: [ONE, { key: "all", max: 5 }] }],
  ["limit and fairKey", { limit: ONE, fairKey: "ada" }],
];

function create(board: TaskBoard, ids: string, wish: Partial<TaskWish> = {}): void {
  for (const id of ids.split(" ")) board.create(id, wish);
}

/** Completes what the worker `w` gets, and returns the order of the starts. */
function drain(board: TaskBoard): string {
  const started: string[] = [];
  board.pass(0);
  for (let given = board.given("w"); given.length > 0; given = board.given("w")) {
    for (const { id, token } of given) {
      started.push(id);
      board.complete("w", token);
      board.pass(0);
      judge(board);
    }
  }
  return started.join(" ");
}

describe.each(KEYED)("tasks with %s", (_, wish) => {
  test("start in the order of their creation if they have one due time, whichever timer fires first", () => {
    const board = new TaskBoard();
    board.register("w", { slots: 3 });
    create(board, "a b c d", { ...wish, runAtMs: board.nowMs + 100 });
    board.nowMs += 100;
    board.ring(board.view.alarmOf("due", "c"));
    expect(drain(board)).toBe("a b c d");
    expect(board.tables.names.filter((name) => name.startsWith("sequence"))).toEqual([]);
  });

  test("start in the order of their due times, although a timer is late", () => {
    const board = new TaskBoard();
    board.register("w", { slots: 3 });
    create(board, "tomorrow", { ...wish, delayMs: 86_400_000 });
    create(board, "second", { ...wish, delayMs: 20 });
    create(board, "first", { ...wish, delayMs: 10 });
    board.nowMs += 30;
    create(board, "third", wish);
    expect(drain(board)).toBe("first second third");
  });

  test("start again first after their worker has released them", () => {
    const board = new TaskBoard();
    board.register("old");
    create(board, "a b c", wish);
    board.ask("o", { type: "worker.unregister", worker: "old" });
    board.register("w", { slots: 3 });
    board.ask("o", { type: "task.release", token: board.given("old")[0]?.token ?? 0, isDeclined: false });
    expect(drain(board)).toBe("a b c");
  });

  test("overtake a paused task, which has its place again after the resume", () => {
    const board = new TaskBoard();
    board.pause("u");
    create(board, "paused", { ...wish, type: "u" });
    create(board, "a b", wish);
    board.register("w", { slots: 3, types: TYPES });
    board.resume("u");
    expect(drain(board)).toBe("a paused b");
  });

  test("overtake a task only while it waits for its retry", () => {
    const board = new TaskBoard();
    board.register("w", { slots: 3 });
    create(board, "a b c", wish);
    board.fail("w", board.given("w")[0]?.token ?? 0);
    board.pass(1_000);
    expect(drain(board)).toBe("b a c");
  });
});

test.each([
  [
    "a release",
    (board: TaskBoard, token: number) => board.ask("o", { type: "task.release", token, isDeclined: false }),
  ],
  ["a failure without a backoff", (board: TaskBoard, token: number) => board.fail("old", token)],
  ["a crash", (board: TaskBoard) => board.leave("o")],
])("after %s, a task goes before those that have passed the rate limit in front of their limit of 1", (_, end) => {
  const board = new TaskBoard();
  board.register("old");
  create(board, "a b c d", { limits: [{ key: "partner", max: 3, perMs: 100 }, ONE], backoffMs: 0 });
  board.ask("o", { type: "worker.unregister", worker: "old" });
  end(board, board.given("old")[0]?.token ?? 0);
  judge(board);
  board.register("w", { slots: 3 });
  expect(drain(board)).toBe("a b");
  board.pass(100);
  expect(drain(board)).toBe("c d");
});

test.each([
  ["a plain limit", { limit: ONE }, "a b urgent"],
  ["limits", { limits: [ONE] }, "a urgent b"],
])("priority under %s", (_, wish, order) => {
  const board = new TaskBoard();
  board.register("w", { slots: 3 });
  create(board, "a b", wish);
  create(board, "urgent", { ...wish, priority: 9 });
  expect(drain(board)).toBe(order);
});

test.each([
  ["of one type", {}, {}],
  ["of two types", {}, { type: "u" }],
  ["of two tenants and types", { fairKey: "large" }, { type: "u", fairKey: "small" }],
  ["of one tenant", { fairKey: "large" }, { fairKey: "large" }],
])("aged and urgent tasks %s take turns", (_, old, urgent) => {
  const board = new TaskBoard({ ageingMs: 10 });
  create(board, "a b c d", old);
  board.pass(1_000);
  create(board, "X Y", { ...urgent, priority: 9 });
  board.register("w", { types: TYPES });
  expect(drain(board)).toBe("a X b Y c d");
});
