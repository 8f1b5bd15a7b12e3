/** What becomes of a task: limits, times, failures, interruptions, and how long the board remembers it. */
import { describe, expect, it } from "vitest";
import { TaskBoard } from "./kit.js";

/** The tokens that the worker has just been given. */
function tokens(board: TaskBoard, worker = "a"): readonly number[] {
  return board.given(worker).map(({ token }) => token);
}

describe("limits by key", () => {
  it("no more run than may; the next one begins when a handler has ended, not when its task is cancelled", () => {
    const board = new TaskBoard();
    board.register("a", { slots: 9 });
    const limit = { key: "tenant", max: 2 };
    for (const id of ["1", "2", "3", "4"]) board.create(id, { limit });
    board.create("other");
    const see = () => ["1", "2", "3", "4", "other"].map((id) => board.see(id));
    expect(see()).toEqual(["running a", "running a", "limited", "limited", "running a"]);
    expect(board.describe("3").explanation).toBe(
      "the key tenant is limited to 2 tasks at a time, and has 2 in progress: it waits until one ends",
    );
    const [first = 0] = tokens(board);
    board.ask("boss", { type: "task.cancel", id: "1", reason: "" });
    expect(board.see("3")).toBe("limited");
    expect(board.complete("a", first)).toEqual({ type: "claim.void" });
    expect(see()).toEqual(["cancelled", "running a", "running a", "limited", "running a"]);
  });
});

describe("times", () => {
  it("a delayed task is due in time", () => {
    const board = new TaskBoard();
    board.register("a");
    board.create("1", { delayMs: 100 });
    board.pass(99);
    expect(board.describe("1")).toMatchObject({ state: "delayed", explanation: expect.stringContaining("100 ms") });
    board.pass(1);
    expect(board.see("1")).toBe("running a");
  });

  it("one that waits for too long is expired, and says for what", () => {
    const board = new TaskBoard();
    board.register("a");
    board.create("1");
    board.create("2", { waitMs: 50 });
    board.pass(50);
    expect(board.describe("2")).toMatchObject({
      state: "expired",
      explanation: expect.stringContaining("it waited for 50 ms: the only worker that can run it is busy"),
    });
    const ended = board.told("boss").find((notice) => notice.type === "task.ended");
    expect(ended).toMatchObject({ id: "2", state: "expired" });
  });

  it("one that runs for too long has failed: its handler is told to end, and nothing that it says counts", () => {
    const board = new TaskBoard();
    board.register("a");
    board.register("b");
    board.create("1", { runMs: 50 });
    const [token = 0] = tokens(board);
    board.pass(50);
    expect(board.told("a")).toEqual([]);
    expect(board.see("1")).toBe("running a");
    board.ask("a", { type: "task.overdue", token });
    expect(board.told("a")).toMatchObject([{ type: "task.revoked", token }]);
    board.pass(4_999);
    expect(board.see("1")).toBe("delayed");
    board.pass(1);
    expect(board.see("1")).toBe("running b");
    expect(board.complete("a", token, "late")).toEqual({ type: "claim.void" });
    expect(board.see("1")).toBe("running b");
  });
});

describe("failures", () => {
  it("another worker tries next, later each time; the last failure leaves it dead, with all that is known", () => {
    const board = new TaskBoard();
    for (const worker of ["a", "b"]) board.register(worker);
    board.create("1", { attemptsMax: 3, backoffMs: 10 });
    board.fail("a", tokens(board)[0] ?? 0);
    board.pass(9);
    expect(board.see("1")).toBe("delayed");
    board.pass(1);
    expect(board.see("1")).toBe("running b");
    board.fail("b", tokens(board, "b")[0] ?? 0);
    board.pass(19);
    expect(board.see("1")).toBe("delayed");
    board.pass(1);
    board.fail("a", tokens(board)[0] ?? 0);
    const { state, attempts, failures, explanation } = board.describe("1");
    expect([state, attempts, failures.map(({ worker }) => worker)]).toEqual(["dead", 3, ["a", "b", "a"]]);
    expect(explanation).toContain("attempt 3 failed: no paper");
  });

  it("the worker that failed tries again if there is no other one", () => {
    const board = new TaskBoard();
    board.register("a");
    board.create("1", { backoffMs: 0 });
    board.fail("a", tokens(board)[0] ?? 0);
    board.pass(0);
    expect(board.see("1")).toBe("running a");
  });

  it("a final one is the last, whatever is left", () => {
    const board = new TaskBoard();
    board.register("a");
    board.create("1", { attemptsMax: 9 });
    board.fail("a", tokens(board)[0] ?? 0, true);
    expect(board.see("1")).toBe("dead");
  });

  it("a worker that only fails is called failing until it completes something", () => {
    const board = new TaskBoard();
    board.register("a");
    const health = () => {
      const answer = board.ask("", { type: "worker.list", offset: 0, limit: 1 });
      return typeof answer === "string" || answer.type !== "worker.listed" ? "" : answer.items[0]?.health;
    };
    for (const id of ["1", "2", "3"]) {
      board.create(id, { attemptsMax: 1 });
      expect(health()).toBe("full");
      board.fail("a", tokens(board)[0] ?? 0);
    }
    expect(health()).toBe("failing");
    board.create("4");
    board.complete("a", tokens(board)[0] ?? 0);
    expect(health()).toBe("ready");
  });
});

describe("interruptions", () => {
  it("cost no attempt, but a task that ends its workers again and again is dead", () => {
    const board = new TaskBoard({ interruptionsMax: 2 });
    board.create("1");
    for (const worker of ["a", "b", "c"]) {
      board.register(worker);
      expect(board.describe("1")).toMatchObject({ state: "running", worker, attempts: 0 });
      board.ask(worker, { type: "task.begin", token: tokens(board, worker)[0] ?? 0 });
      board.leave(worker);
    }
    expect(board.describe("1")).toMatchObject({
      state: "dead",
      attempts: 0,
      interruptions: 3,
      explanation: expect.stringContaining("its worker ended 3 times while it ran, most recently c"),
    });
  });

  it("a worker that ends frees what it had in one decision, however many it was", () => {
    const board = new TaskBoard();
    board.register("a", { slots: 100 });
    board.register("b", { types: ["u"] });
    for (let place = 0; place < 100; place += 1) board.create(`${place}`);
    board.leave("a");
    board.pass(0);
    expect(board.stands.filter(([, { state }]) => state !== "waiting")).toEqual([]);
  });
});

describe("what is remembered", () => {
  it("the same id or idempotency key is the same task, as long as it is kept", () => {
    const board = new TaskBoard({ endedMs: 100 });
    board.register("a");
    expect(board.create("1", { idempotencyKey: "order 7" })).toMatchObject({ type: "task.created" });
    expect(board.create("1")).toMatchObject({ id: "1", type: "task.known" });
    expect(board.create("2", { idempotencyKey: "order 7" })).toMatchObject({ id: "1", type: "task.known" });
    board.complete("a", tokens(board)[0] ?? 0, "done");
    board.pass(99);
    expect(board.create("2", { idempotencyKey: "order 7" })).toMatchObject({ id: "1", type: "task.known" });
    board.pass(1);
    expect(board.create("2", { idempotencyKey: "order 7" })).toMatchObject({ type: "task.created" });
  });

  it("ended tasks are kept up to a number, the latest ones", () => {
    const board = new TaskBoard({ endedMax: 2 });
    for (const id of ["1", "2", "3"]) {
      board.create(id);
      board.ask("boss", { type: "task.cancel", id, reason: "" });
    }
    expect(board.stands.map(([id]) => id)).toEqual(["2", "3"]);
  });

  it("a dead, cancelled or expired task is tried anew with all its attempts; others are not", () => {
    const board = new TaskBoard();
    board.register("a");
    board.create("1", { attemptsMax: 1 });
    const redrive = () => board.ask("boss", { type: "task.redrive", id: "1" });
    expect(redrive()).toBe("NOT_ENDED");
    board.fail("a", tokens(board)[0] ?? 0);
    expect(redrive()).toEqual({ type: "task.redriven" });
    expect(board.describe("1")).toMatchObject({ state: "running", attempts: 0 });
    board.complete("a", tokens(board)[0] ?? 0);
    expect(redrive()).toBe("NOT_ENDED");
  });

  it("a full board refuses tasks until some have ended, and workers beyond its limit", () => {
    const board = new TaskBoard({ tasksMax: 2, maxWorkers: 1 });
    for (const id of ["1", "2"]) board.create(id);
    expect(board.create("3")).toBe("TOO_MANY_TASKS");
    board.ask("boss", { type: "task.cancel", id: "1", reason: "" });
    expect(board.create("3")).toMatchObject({ type: "task.created" });
    expect([board.register("a"), board.register("b")]).toMatchObject([
      { type: "worker.registered" },
      "TOO_MANY_WORKERS",
    ]);
  });
});
