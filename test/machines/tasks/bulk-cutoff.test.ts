/** What a bulk operation leaves alone. */
import { expect, test } from "vitest";
import type { AnswerTo } from "../../../src/tasks/client/board-line.js";
import { TaskBoard } from "./kit.js";

test("a bulk cancel whose next task has ended goes on with older tasks, although the log's time is paused", () => {
  const board = new TaskBoard();
  const call = { action: "cancel", filter: { state: null }, limit: 1, reason: "" } as const;
  for (const id of ["first", "second", "third"]) board.create(id);
  const { rest } = board.ask("boss", { type: "task.sweep", ...call }) as AnswerTo<"bulk.begun">;
  board.ask("boss", { type: "task.resolve", id: "second" });
  for (const id of ["new", "newer"]) board.create(id);
  const { ids, untilMs } = board.ask("boss", { type: "bulk.select", ...call, rest }) as AnswerTo<"bulk.selected">;
  board.ask("boss", { type: "bulk.apply", ...call, ids, untilMs });
  expect(["first", "new", "newer"].map((id) => board.see(id))).toEqual(["cancelled", "waiting", "waiting"]);
});
