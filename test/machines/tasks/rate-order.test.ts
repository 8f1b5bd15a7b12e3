/** `rateLimit` behaves as the same entry of `limits`. */
import { describe, expect, test } from "vitest";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import { judge } from "./judge.js";
import { TaskBoard } from "./kit.js";

const RATE = { key: "smtp", max: 1, perMs: 100 };

/** Returns the order in which the worker gets the tasks. */
function drain(board: TaskBoard): string {
  const started: string[] = [];
  for (let given = board.given("w"); given.length > 0; given = board.given("w")) {
    for (const { id, token } of given) {
      started.push(id);
      board.complete("w", token);
    }
    board.pass(RATE.perMs);
    judge(board);
  }
  return started.join(" ");
}

describe.each<readonly [string, Partial<TaskWish>]>([
  ["rateLimit", { rateLimit: RATE }],
  ["rateLimit beside limit", { rateLimit: RATE, limit: { key: "all", max: 9 } }],
  ["limits", { limits: [RATE] }],
])("under %s", (_, wish) => {
  test("an urgent task goes first, and the others keep their order", () => {
    const board = new TaskBoard();
    board.register("w");
    for (const id of ["a", "b", "c", "d"]) board.create(id, wish);
    board.create("urgent", { ...wish, priority: 9 });
    expect(drain(board)).toBe("a urgent b c d");
  });

  test("the health names an old rate that holds up tasks with a new one", () => {
    const board = new TaskBoard();
    for (const id of ["a", "b"]) board.create(id, wish);
    board.create("faster", { rateLimit: { ...RATE, max: 50 } });
    expect(board.ask("", { type: "task.health" })).toMatchObject({ health: { behindOldRate: 2 } });
  });
});

test("an urgent task passes a concurrency limit in order of arrival", () => {
  const board = new TaskBoard();
  const wish = { limit: { key: "all", max: 1 }, rateLimit: RATE };
  board.register("w");
  for (const id of ["a", "b", "c", "d"]) board.create(id, wish);
  board.create("urgent", { ...wish, priority: 9 });
  expect(drain(board)).toBe("a b c d urgent");
});
