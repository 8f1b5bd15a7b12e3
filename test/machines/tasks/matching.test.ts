/** Which worker gets which task, and when. */
import { describe, expect, it } from "vitest";
import { TaskBoard } from "./kit.js";

/** Creates and completes a task, and returns the worker that got it. */
function runAlone(board: TaskBoard, id: string, creator: string): string {
  board.create(id, {}, creator);
  const { worker, token } = board.view.stand(id);
  board.complete(worker ?? "", token ?? 0);
  return worker ?? "";
}

describe("capabilities", () => {
  it("what a task needs is required: a value, one of several, a range, or none of them", () => {
    const board = new TaskBoard();
    board.register("a", { capabilities: { gpu: true, memory: 8, region: "eu" }, slots: 9 });
    board.register("b", { capabilities: { memory: 32, region: "us" }, slots: 9 });
    board.create("1", { needs: { gpu: true } });
    board.create("2", { needs: { memory: { min: 16 } } });
    board.create("3", { needs: { region: ["asia", "us"] } });
    board.create("4", { needs: { gpu: { not: true } } });
    board.create("5", { needs: { memory: { max: 16 } } });
    expect(["1", "2", "3", "4", "5"].map((id) => board.see(id))).toEqual([
      "running a",
      "running b",
      "running b",
      "running b",
      "running a",
    ]);
  });

  it("what it prefers is taken if it is free, and nobody waits for it", () => {
    const board = new TaskBoard();
    board.register("a");
    board.register("b", { capabilities: { warm: true } });
    board.create("1", { prefers: { warm: true } });
    board.create("2", { prefers: { warm: true } });
    expect([board.see("1"), board.see("2")]).toEqual(["running b", "running a"]);
  });

  it("a task that nobody can run says so at its creation, and runs as soon as a worker can", () => {
    const board = new TaskBoard();
    const obstacles = (id: string, wish: Parameters<TaskBoard["create"]>[1]) => board.create(id, wish);
    expect(obstacles("1", {})).toMatchObject({ obstacle: "no worker in the tree handles t: register one" });
    board.register("a", { slots: 2 });
    expect(board.see("1")).toBe("running a");
    expect(obstacles("2", { needs: { gpu: true } })).toMatchObject({
      obstacle: "no worker for t has gpu: start one that has, or update its capabilities",
    });
    expect(obstacles("3", { cost: 3 })).toMatchObject({
      obstacle: "it takes 3 slots, and the workers for t have 2 at most",
    });
    board.ask("a", { type: "worker.update", worker: "a", capabilities: { gpu: true } });
    expect(board.see("2")).toBe("running a");
  });
});

describe("room", () => {
  it("a task takes as many slots as it costs; a worker is never given more than it has", () => {
    const board = new TaskBoard();
    board.register("a", { slots: 3 });
    board.create("1", { cost: 2 });
    board.create("2", { cost: 2 });
    board.create("3", { cost: 1 });
    expect(["1", "2", "3"].map((id) => board.see(id))).toEqual(["running a", "waiting", "running a"]);
    const [first] = board.given("a");
    board.complete("a", first?.token ?? 0);
    expect(board.see("2")).toBe("running a");
  });

  it("equal workers take turns", () => {
    const board = new TaskBoard();
    for (const worker of ["a", "b", "c"]) board.register(worker, { slots: 4 });
    for (let place = 0; place < 6; place += 1) board.create(`${place}`);
    expect(["a", "b", "c"].map((worker) => board.given(worker).length)).toEqual([2, 2, 2]);
  });

  it("workers with different capabilities take turns at single tasks", () => {
    const board = new TaskBoard();
    for (const worker of ["a", "b", "c"]) board.register(worker, { slots: 4, capabilities: { [worker]: true } });
    expect(["1", "2", "3", "4", "5", "6"].map((id) => runAlone(board, id, "producer")).join("")).toBe("abcabc");
  });

  it("the creator's worker goes first while it is idle", () => {
    const board = new TaskBoard();
    for (const worker of ["a", "b", "c"]) board.register(worker, { slots: 4 });
    expect(["c", "c", "b", "a"].map((creator, id) => runAlone(board, `${id}`, creator)).join("")).toBe("ccba");
  });

  it.each([false, true])("a busy creator leaves no worker idle (different capabilities: %s)", (areDifferent) => {
    const board = new TaskBoard();
    for (const worker of ["a", "b", "c"])
      board.register(worker, { slots: 4, capabilities: areDifferent ? { [worker]: true } : {} });
    board.create("long at a", {}, "a");
    board.create("long at b", {}, "b");
    expect(["1", "2", "3"].map((id) => runAlone(board, id, "a")).join("")).toBe("ccc");
  });

  it("among many equal workers, the creator's gets the first task and then waits for its turn", () => {
    const board = new TaskBoard();
    const workers = [...Array.from({ length: 30 }, (_, place) => `a${place}`), "node.n"];
    for (const worker of workers) board.register(worker, { slots: 4 });
    for (const id of workers.keys()) board.create(`${id}`, {}, "n");
    expect(board.see("0")).toBe("running node.n");
    expect(board.workers.map(({ load }) => load.used)).toEqual(workers.map(() => 1));
  });

  it("workers get tasks in proportion to their slots", () => {
    const board = new TaskBoard();
    board.register("a", { slots: 12 });
    board.register("b", { slots: 4 });
    for (let place = 0; place < 8; place += 1) board.create(`${place}`);
    expect(["a", "b"].map((worker) => board.given(worker).length)).toEqual([6, 2]);
  });

  it("a worker that pulls is given as many as it asks for", () => {
    const board = new TaskBoard();
    board.register("a", { slots: 5, isPulling: true });
    for (const id of ["1", "2", "3"]) board.create(id);
    expect(board.given("a")).toEqual([]);
    board.ask("a", { type: "worker.ask", worker: "a", count: 2 });
    expect(board.given("a").map(({ id }) => id)).toEqual(["1", "2"]);
  });
});

describe("order", () => {
  it("the greater priority goes first, but whoever has waited for long enough is as urgent", () => {
    const board = new TaskBoard({ ageingMs: 100 });
    board.create("old", { priority: 0 });
    board.pass(150);
    board.create("urgent", { priority: 2 });
    board.create("late", { priority: 1 });
    board.register("a");
    const order = [];
    for (let place = 0; place < 3; place += 1) {
      const [{ id, token } = { id: "", token: 0 }] = board.given("a");
      order.push(id);
      board.complete("a", token);
    }
    expect(order).toEqual(["urgent", "old", "late"]);
  });

  it("whoever lost its worker goes before those that came later", () => {
    const board = new TaskBoard();
    board.register("a");
    board.create("1");
    board.pass(5);
    board.create("2");
    board.leave("a");
    board.register("b");
    expect([board.see("1"), board.see("2")]).toEqual(["running b", "waiting"]);
  });
});

describe("by hand", () => {
  it("of two that claim a task the first in the log has it, the other hears who", () => {
    const board = new TaskBoard();
    for (const worker of ["a", "b"]) board.register(worker, { isPulling: true });
    board.create("1");
    expect(board.ask("b", { type: "task.claim", worker: "b", id: "1" })).toMatchObject({ type: "task.claimed" });
    expect(board.ask("a", { type: "task.claim", worker: "a", id: "1" })).toEqual({
      type: "task.taken",
      state: "running",
      worker: "b",
    });
  });

  it("nobody claims what it cannot run, for which it has no room, or that is for somebody else", () => {
    const board = new TaskBoard();
    for (const worker of ["a", "b"]) board.register(worker, { isPulling: true });
    const claim = (id: string) => board.ask("a", { type: "task.claim", worker: "a", id });
    board.create("1");
    board.create("2");
    board.create("gpu", { needs: { gpu: true } });
    board.register("b");
    board.create("b's", { worker: "b" });
    board.create("3");
    claim("3");
    expect([claim("2"), claim("gpu"), claim("b's"), claim("none")]).toEqual([
      "NO_ROOM",
      "NOT_ABLE",
      "NOT_ABLE",
      "UNKNOWN_TASK",
    ]);
    expect(board.ask("b", { type: "task.claim", worker: "a", id: "2" })).toBe("UNKNOWN_WORKER");
  });
});
