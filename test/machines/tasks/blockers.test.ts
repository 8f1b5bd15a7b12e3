/** Who helps whom, and what is remembered of it; the board in numbers. */
import { describe, expect, it } from "vitest";
import { TaskBoard } from "./kit.js";

/** A worker `a` in the middle of the task `build`, and `b`, which can install things. */
function blocked(): { readonly board: TaskBoard; readonly token: number } {
  const board = new TaskBoard();
  board.register("a", { capabilities: { installs: true }, slots: 2, types: ["t", "help"] });
  board.create("build");
  const [{ token } = { token: 0 }] = board.given("a");
  board.register("b", { types: ["help"], capabilities: { installs: true } });
  return { board, token };
}

const HELP = { type: "help", needs: { installs: true } };

describe("a blocker", () => {
  it("goes to another worker that has what it takes, and who removed it is remembered", () => {
    const { board, token } = blocked();
    board.block("a", token, "h", HELP);
    expect(board.see("h")).toBe("running b");
    expect(board.describe("build").explanation).toMatch(
      /^a has run it .*; it is blocked: no compiler; help \(task h\): b has run it/,
    );
    board.complete("b", board.given("b")[0]?.token ?? 0, "installed");
    expect(board.told("a")).toMatchObject([{ type: "task.ended", id: "h", result: "installed", by: "b" }]);
    expect(board.trail(0, "blocker.")).toEqual(["blocker.reported build", "blocker.resolved build"]);
    expect(board.describe("build").explanation).not.toContain("blocked");
  });

  it("that nobody can remove waits, says so, and is removed by hand", () => {
    const { board, token } = blocked();
    expect(board.block("a", token, "h", { ...HELP, needs: { pays: true } })).toMatchObject({
      obstacle: expect.stringContaining("no worker for help has pays"),
    });
    expect(board.ask("boss", { type: "task.resolve", id: "h", result: "paid" })).toMatchObject({ state: "completed" });
    expect(board.told("a")).toMatchObject([{ id: "h", result: "paid", by: "node.boss" }]);
  });

  it.each(["fail", "complete", "leave", "cancel"])("ends with the attempt that it blocked: %s", (how) => {
    const { board, token } = blocked();
    board.block("a", token, "h", HELP);
    const [help] = board.given("b");
    if (how === "fail") board.fail("a", token);
    else if (how === "complete") board.complete("a", token);
    else if (how === "leave") board.leave("a");
    else board.ask("boss", { type: "task.cancel", id: "build", reason: "" });
    expect(board.see("h")).toBe("cancelled");
    expect(board.told("b")).toMatchObject([{ type: "task.revoked", token: help?.token }]);
    expect(board.trail(0, "blocker.")).toEqual(["blocker.reported build", "blocker.left build"]);
  });

  it("is reported by nobody but the owner", () => {
    const { board, token } = blocked();
    expect(board.block("b", token, "h", HELP)).toBe("STALE_TOKEN");
    expect(board.block("a", token + 1, "h", HELP)).toBe("STALE_TOKEN");
  });
});

describe("the trail", () => {
  it("has who did what, in order, from any entry on", () => {
    const { board, token } = blocked();
    board.complete("a", token);
    const answer = board.ask("", { type: "trail.read", after: 0, what: "task.", limit: 2, isWaiting: false });
    expect(answer).toMatchObject({
      entries: [
        { what: "task.created", by: "node.boss", task: "build", atMs: board.nowMs },
        { what: "task.claimed", worker: "a" },
      ],
    });
    const { last } = answer as { readonly last: number };
    expect(board.trail(last)).toEqual(["worker.registered b", "task.completed build"]);
  });

  it("forgets the oldest operations when it is full, not more than it grows", () => {
    const board = new TaskBoard({ trailMax: 32 });
    for (let place = 0; place < 200; place += 1) board.create(`${place}`);
    const kept = board.trail();
    expect(kept.length).toBeGreaterThanOrEqual(30);
    expect(kept.length).toBeLessThanOrEqual(34);
    expect(kept.at(-1)).toBe("task.created 199");
    expect(kept).toEqual(kept.map((_, place) => `task.created ${200 - kept.length + place}`));
  });

  it("tells a reader once that there is more of what it wants", () => {
    const board = new TaskBoard();
    const follow = (after: number) =>
      board.ask("c", { type: "trail.read", after, what: "worker.", limit: 9, isWaiting: true });
    follow(0);
    board.create("1");
    expect(board.told("c")).toEqual([]);
    board.register("a");
    board.register("b");
    expect(board.told("c")).toMatchObject([{ type: "trail.grown", entries: [{ worker: "a" }] }]);
    expect(follow(0)).toMatchObject({ entries: [{ worker: "a" }, { worker: "b" }] });
  });
});

it("in numbers: tasks by state, those that nobody can run, how long the oldest waits, and slots", () => {
  const board = new TaskBoard();
  board.register("a", { slots: 3 });
  board.create("1", { cost: 2 });
  board.create("2", { cost: 2 });
  board.create("3", { type: "unknown" });
  board.create("4", { delayMs: 1_000 });
  board.pass(40);
  expect(board.ask("", { type: "task.stats" })).toEqual({
    type: "task.counted",
    stats: {
      tasks: { delayed: 1, limited: 0, waiting: 2, running: 1, completed: 0, dead: 0, cancelled: 0, expired: 0 },
      unrunnable: 1,
      longestWaitMs: 40,
      workers: 1,
      slots: 3,
      used: 2,
      claims: { count: 1, lost: 0, meanWaitMs: 0, maxWaitMs: 0 },
      pushes: { count: 0, meanWaitMs: 0, maxWaitMs: 0 },
    },
  });
});
