/** What a bulk operation leaves alone. */
import { expect, test } from "vitest";
import type { SweepRest, TaskAnswer } from "../../../machines/tasks/requests.js";
import { TaskBoard } from "./kit.js";

test("a bulk cancel whose next task has ended goes on with older tasks, although the log's time is paused", () => {
  const board = new TaskBoard();
  const sweep = (rest: SweepRest | null) => {
    const request = { type: "task.sweep", action: "cancel", filter: { state: null }, limit: 1, reason: "" } as const;
    return (board.ask("boss", { ...request, rest }) as Extract<TaskAnswer, { type: "task.swept" }>).rest;
  };
  for (const id of ["first", "second", "third"]) board.create(id);
  let rest = sweep(null);
  board.ask("boss", { type: "task.resolve", id: "second" });
  for (const id of ["new", "newer"]) board.create(id);
  while (rest !== null) rest = sweep(rest);
  expect(["first", "new", "newer"].map((id) => board.see(id))).toEqual(["cancelled", "waiting", "waiting"]);
});
