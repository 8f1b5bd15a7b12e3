/** A copy that waits for its cancelled handler ends even if its link never cancels it again. */
import { expect, test } from "vitest";
import { TaskBoard } from "./kit.js";

const COPY = "node.oslo/s@0";
const CREATE = { type: "copy.create", original: { id: "s", createdMs: 0, round: 0 }, task: { type: "t" } } as const;

function stoppingCopy(): TaskBoard {
  const board = new TaskBoard();
  board.register("a");
  board.ask("oslo", CREATE);
  board.ask("oslo", { type: "task.cancel", id: COPY, reason: "", awaitsHandler: true });
  board.ask("oslo", CREATE);
  expect(board.describe(COPY).state).toBe("running");
  return board;
}

test("ends when it is released", () => {
  const board = stoppingCopy();
  board.ask("oslo", { type: "copy.release", copy: COPY });
  expect(board.describe(COPY).state).toBe("cancelled");
});

test("ends if a root of 0.8.0 has closed its claim", () => {
  const board = stoppingCopy();
  for (const [token] of board.rows("claims a")) board.tables.apply({ table: "claims a", key: token });
  board.ask("oslo", CREATE);
  expect(board.describe(COPY).state).toBe("cancelled");
});
