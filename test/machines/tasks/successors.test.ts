/** With debounce and replace, a task starts no attempt once it has a successor (TK11). */
import { describe, expect, it } from "vitest";
import type { TasksOptions, TaskWish } from "../../../machines/tasks/requests.js";
import type { TaskState } from "../../../machines/tasks/task.js";
import { TaskBoard } from "./kit.js";

function retryAll(board: TaskBoard, state: TaskState): unknown {
  const request = { type: "task.sweep", action: "redrive", limit: 100, reason: "" } as const;
  return board.ask("boss", { ...request, filter: { state } });
}

const retry = (board: TaskBoard, id: string): unknown => board.ask("boss", { type: "task.redrive", id });
const cancel = (board: TaskBoard, id: string): unknown => board.ask("boss", { type: "task.cancel", id, reason: "" });

describe.for<readonly [string, Partial<TaskWish>]>([
  ["debounce", { debounce: { key: "k", delayMs: 1 } }],
  ["replace", { replace: { key: "k" } }],
])("with %s", ([, terms]) => {
  /** The task `old` is running with `token`. */
  function running(options?: TasksOptions) {
    const board = new TaskBoard(options);
    const create = (id: string): void => {
      board.create(id, { ...terms, limit: { key: "k", max: 1 } });
      board.pass(1);
    };
    board.register("a");
    create("old");
    return { board, create, token: board.given("a")[0]?.token ?? 0 };
  }

  it("a successor cancels a task that waits for its retry", () => {
    const { board, create, token } = running();
    board.fail("a", token);
    create("new");
    expect([board.see("old"), board.see("new")]).toEqual(["cancelled", "running a"]);
  });

  it.for<readonly [string, (board: TaskBoard, token: number) => unknown]>([
    ["fails", (board, token) => board.fail("a", token)],
    ["times out", (board, token) => [board.ask("a", { type: "task.overdue", token }), board.fail("a", token)]],
    ["is released", (board, token) => board.ask("a", { type: "task.release", token, isDeclined: false })],
    ["loses its worker", (board) => [board.leave("a"), board.register("a")]],
  ])("a task that %s beside its successor is cancelled", ([, end]) => {
    const { board, create, token } = running();
    create("new");
    expect(board.see("old")).toBe("running a");
    end(board, token);
    expect(board.describe("old").explanation).toMatch(/^cancelled .*task new replaced it/);
    expect(board.see("new")).toBe("running a");
  });

  it.for([0, 200])("a task that died %i ms before its successor stays dead after that is forgotten", (afterMs) => {
    const { board, create, token } = running({ endedMs: 100 });
    board.fail("a", token, true);
    board.pass(afterMs);
    create("new");
    board.complete("a", board.given("a")[0]?.token ?? 0);
    board.pass(200);
    expect(board.view.has("new")).toBe(false);
    expect([retry(board, "old"), retryAll(board, "dead")]).toMatchObject(["REPLACED", { count: 0 }]);
  });

  it("a bulk retry revives only the newest task, which the next one succeeds", () => {
    const { board, create, token } = running();
    board.fail("a", token);
    board.pause("t");
    for (const id of ["second", "third"]) {
      create(id);
      cancel(board, id);
    }
    expect(retryAll(board, "cancelled")).toMatchObject({ count: 1 });
    expect(board.see("third")).toBe("limited");
    create("fourth");
    expect(board.stands.filter(([, { state }]) => state !== "cancelled")).toHaveLength(1);
  });

  it.for([
    ["old", "new"],
    ["new", "old"],
  ])("of dead tasks that release 0.1.0 left unmarked, the newest runs after retries of %s and %s", (ids) => {
    const { board, create, token } = running();
    const forgetLatest = (): void => {
      for (const [key] of board.rows("latest ended")) board.tables.apply({ table: "latest ended", key });
    };
    board.fail("a", token, true);
    forgetLatest();
    create("new");
    board.fail("a", board.given("a")[0]?.token ?? 0, true);
    forgetLatest();
    board.leave("a");
    for (const id of ids) retry(board, id);
    board.register("a");
    expect(board.see("new")).toBe("running a");
    expect(["dead", "cancelled"]).toContain(board.see("old"));
  });
});

it("a user's reason for a cancellation does not mark a task as replaced", () => {
  const board = new TaskBoard();
  board.create("one", { replace: { key: "k" } });
  board.ask("boss", { type: "task.cancel", id: "one", by: "task force", reason: "we replaced it" });
  expect(retry(board, "one")).toEqual({ type: "task.redriven" });
});

it("a retry keeps a due time in the future", () => {
  const board = new TaskBoard();
  board.register("a");
  board.create("renew", { delayMs: 5_000 });
  cancel(board, "renew");
  board.pass(1_000);
  retryAll(board, "cancelled");
  board.pass(3_999);
  expect(board.see("renew")).toBe("delayed");
  board.pass(1);
  expect(board.see("renew")).toBe("running a");
});
