/** Fair keys (TK12), several limits (TK13), and the reserve above `tasksMax`. */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import type { Change } from "../../../machines/state/log-machine.js";
import { judge } from "./judge.js";
import { TaskBoard } from "./kit.js";

const TOTAL = { key: "total", max: 2 };

/** The first letter of an id is its fair key, and `n` stands for none. */
function create(board: TaskBoard, ids: string, wish: Partial<TaskWish> = {}): void {
  for (const id of ids.split(" ")) board.create(id, { ...(id[0] !== "n" && { fairKey: id[0] as string }), ...wish });
}

/** Completes all tasks, and returns the order of their starts. */
function drain(board: TaskBoard, slots = 1): string {
  const started: string[] = [];
  board.register("w", { slots, capabilities: { gpu: true } });
  for (let round = 0; round < 30; round += 1) {
    for (const { id, token } of board.given("w")) {
      started.push(id);
      board.complete("w", token);
      board.pass(0);
      judge(board);
    }
    board.pass(10);
  }
  expect(board.tables.names.filter((name) => /^(fair|turn|line|at gate|awaits|permits|allow)/.test(name))).toEqual([]);
  return started.join(" ");
}

describe("fair keys", () => {
  test("take turns, and tasks without a key share one", () => {
    const board = new TaskBoard();
    create(board, "a1 a2 a3 a4 b1 b2 n1 n2 n3 c1");
    expect(board.describe("b2")).toMatchObject({ fairKey: "b", state: "waiting" });
    expect(drain(board)).toBe("n1 a1 b1 c1 n2 a2 b2 n3 a3 a4");
  });

  test("get no more turns through priorities or needs, and priority orders the tasks of a key", () => {
    const board = new TaskBoard();
    create(board, "a1");
    create(board, "a2", { needs: { gpu: true }, priority: 1 });
    create(board, "a3", { priority: 9 });
    create(board, "b1 b2 b3");
    expect(drain(board)).toBe("a3 b1 a2 b2 a1 b3");
  });

  test("do not wait for a key whose tasks no worker can run", () => {
    const board = new TaskBoard();
    create(board, "a1", { needs: { tpu: true } });
    create(board, "b1");
    board.register("w");
    expect(board.see("b1")).toBe("running w");
  });

  test.for<Partial<TaskWish>>([
    { limit: { key: "k", max: 1 } },
    { rateLimit: { key: "k", max: 1, perMs: 10 } },
    { limits: [{ key: "k", max: 1 }, TOTAL] },
  ])("take turns at the shared limit %j", (wish) => {
    const board = new TaskBoard();
    create(board, "a1 a2 a3 a4 b1 b2 n1 n2", wish);
    create(board, "b3", { ...wish, priority: 5 });
    expect(board.describe("b1").explanation).toContain("8 tasks wait for it; 2 fair keys take turns");
    expect(drain(board, 5)).toBe("a1 n1 a2 b3 n2 a3 b1 a4 b2");
  });

  test("apply to a task that was delayed or is retried", () => {
    const board = new TaskBoard();
    board.register("x");
    create(board, "b1", { backoffMs: 5 });
    create(board, "a1 a2 a3 a4");
    create(board, "c1", { delayMs: 6 });
    board.fail("x", board.given("x")[0]?.token ?? 0);
    board.pass(6);
    expect(drain(board)).toBe("a2 b1 c1 a3 a4");
  });

  test("cost a decision the same reads and writes, however many there are", () => {
    const costWith = (keys: number): readonly number[] => {
      const board = new TaskBoard({ trailMax: 0 });
      for (let key = 0; key < keys; key += 1) {
        board.create(`free ${key}`, { fairKey: String(key) });
        board.create(`held ${key}`, { fairKey: String(key), limits: [{ key: String(key), max: 1 }, TOTAL] });
      }
      let reads = 0;
      const { tables } = board;
      const get = tables.get.bind(tables);
      tables.get = (table, key) => ((reads += 1), get(table, key));
      board.register("w");
      board.complete("w", board.given("w")[0]?.token ?? 0);
      board.ask("boss", { type: "task.cancel", id: "held 0", reason: "" });
      return [reads, board.changes.length];
    };
    expect(costWith(500)).toEqual(costWith(10));
  });
});

describe("several limits", () => {
  test("all apply, and a tenant at its own limit holds none of the total", () => {
    const board = new TaskBoard();
    board.register("w", { slots: 9 });
    const ids = ["a1", "a2", "a3", "b1", "c1"];
    for (const id of ids) board.create(id, { limits: [{ key: id[0] as string, max: 1 }, TOTAL] });
    expect(ids.filter((id) => board.see(id) === "running w")).toEqual(["a1", "b1"]);
    expect(board.describe("c1").explanation).toMatch(/key total is limited .* it has passed c$/);
    board.complete("w", board.given("w")[0]?.token ?? 0);
    expect(ids.filter((id) => board.see(id) === "running w")).toEqual(["b1", "c1"]);
  });

  test.for([false, true])("do not deadlock in opposite orders (beside limit and rateLimit: %s)", (isPlain) => {
    const [limit, rateLimit] = [
      { key: "k", max: 1 },
      { key: "k", max: 1, perMs: 10 },
    ];
    const board = new TaskBoard();
    for (let round = 0; round < 3; round += 1) {
      board.create(`x${round}`, isPlain ? { limit, rateLimit } : { limits: [limit, rateLimit] });
      board.create(`y${round}`, { limits: [rateLimit, limit] });
    }
    expect(drain(board).split(" ")).toHaveLength(6);
  });
});

test("the frozen tables of version 5 open, and their tasks run in turns", () => {
  const board = new TaskBoard();
  const frozen = readFileSync(new URL("../../compat/frozen-tasks/version-5.json", import.meta.url), "utf8");
  for (const change of JSON.parse(frozen) as readonly Change[]) board.tables.apply(change);
  board.lastToken = 1_000;
  judge(board);
  board.leave("x");
  board.pass(10);
  expect(drain(board)).toBe("n1 b1 d1 e1 a1 c1 d2 a2");
});

describe("the reserve above tasksMax", () => {
  function accepted(board: TaskBoard, type: string): number {
    const answers = Array.from({ length: 50 }, () => board.create(`${type} ${board.facts.token()}`, { type }));
    return answers.filter((answer) => answer !== "TOO_MANY_TASKS").length;
  }

  test("is a tenth, of which each other type gets half", () => {
    const board = new TaskBoard({ tasksMax: 40 });
    expect(["t", "u", "v", "w"].map((type) => accepted(board, type))).toEqual([40, 2, 2, 0]);
  });

  test("is free again when its tasks end, and is not counted in a queue that is half empty", () => {
    const board = new TaskBoard({ tasksMax: 40 });
    const cancel = (taskType: string): unknown =>
      board.ask("boss", {
        type: "task.sweep",
        action: "cancel",
        filter: { state: null, taskType },
        limit: 99,
        reason: "",
      });
    expect([accepted(board, "t"), accepted(board, "u")]).toEqual([40, 2]);
    cancel("u");
    expect([accepted(board, "t"), accepted(board, "u")]).toEqual([0, 2]);
    cancel("t");
    expect(board.rows("unfinished")).toEqual([]);
  });

  test("applies to a queue that release 0.1.0 has filled", () => {
    const board = new TaskBoard({ tasksMax: 40 });
    accepted(board, "t");
    for (const [key] of board.rows("unfinished")) board.tables.apply({ table: "unfinished", key, value: undefined });
    expect([accepted(board, "t"), accepted(board, "u")]).toEqual([0, 2]);
  });
});
