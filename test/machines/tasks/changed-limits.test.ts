/** After a limit has changed, an explanation names the limit that really holds a task back. */
import { expect, it } from "vitest";
import { TaskBoard } from "./kit.js";

const HOURLY = { key: "k", max: 1, perMs: 3_600_000 };

function afterHourlyStart(): TaskBoard {
  const board = new TaskBoard();
  board.register("a");
  board.create("done", { rateLimit: HOURLY });
  board.complete("a", board.given("a")[0]?.token ?? 0);
  return board;
}

it("names the rate limit of the task that is first in line", () => {
  const board = afterHourlyStart();
  board.create("old", { rateLimit: HOURLY });
  board.create("new", { rateLimit: { key: "k", max: 100, perMs: 1_000 } });
  expect(board.describe("old").explanation).toMatch(/allows 1 start in 1 h: 2 tasks wait for it$/);
  expect(board.describe("new").explanation).toMatch(/allows 1 start in 1 h.* the limit of task old/);
});

it("names the longer period for which an earlier start counts", () => {
  const board = afterHourlyStart();
  board.create("new", { rateLimit: { key: "k", max: 1, perMs: 1_000 } });
  expect(board.describe("new").explanation).toContain("still count for 1 h");
});

it("names the concurrency limit of the task that is first in line", () => {
  const board = new TaskBoard();
  for (const id of ["next", "old"]) board.create(id, { limit: { key: "k", max: 1 } });
  board.create("new", { limit: { key: "k", max: 1 } });
  expect(board.describe("new").explanation).not.toContain("the limit of task");
  board.create("raised", { limit: { key: "k", max: 2 } });
  board.create("behind", { limit: { key: "k", max: 2 } });
  expect(board.describe("behind").explanation).toMatch(/limited to 1 task at a time.* the limit of task old/);
});
