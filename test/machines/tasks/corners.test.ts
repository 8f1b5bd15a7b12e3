/** Corners of the board: each test opens with what went wrong there. */
import { expect, it } from "vitest";
import { bytesOfData } from "../../../machines/state/plain-data.js";
import { judge } from "./judge.js";
import { TaskBoard } from "./kit.js";

const upTo = (length: number): readonly number[] => Array.from({ length }, (_, place) => place);

it("a task went from one worker of a dead process to the next, until it was taken for poison", () => {
  const board = new TaskBoard();
  for (const place of upTo(9)) board.register(`a${place}`);
  board.create("1");
  board.leave("a");
  expect(board.describe("1")).toMatchObject({ state: "waiting", interruptions: 1 });
  expect(board.trail(0, "task.claimed")).toHaveLength(1);
});

it("processes that had died together used up the interruptions of a task that they never began", () => {
  const board = new TaskBoard({ interruptionsMax: 2 });
  for (const worker of "abcdef") board.register(worker);
  board.create("1");
  for (const worker of "abcde") board.leave(worker);
  expect(board.describe("1")).toMatchObject({ state: "running", worker: "f", interruptions: 1 });
});

it("a pushed task that had failed waited for another worker, which it may not have", () => {
  const board = new TaskBoard();
  for (const worker of "ab") board.register(worker);
  for (const id of "12") board.create(id, { worker: "a" });
  board.fail("a", board.given("a")[0]?.token ?? 0);
  board.pass(10);
  board.complete("a", board.given("a")[0]?.token ?? 0);
  expect(board.see("1")).toBe("running a");
});

it("the search for a worker gave up after 64 kinds without room", () => {
  const board = new TaskBoard();
  for (const place of upTo(70)) board.register(`a${place}`, { slots: 2, capabilities: { place } });
  for (const place of upTo(69)) board.create(`${place}`, { needs: { place } });
  board.create("heavy", { cost: 2 });
  expect(board.see("heavy")).toBe("running a69");
});

it("redriving took a board beyond its limit", () => {
  const board = new TaskBoard({ tasksMax: 1 });
  board.create("1");
  board.ask("boss", { type: "task.cancel", id: "1", reason: "" });
  board.create("2");
  expect(board.ask("boss", { type: "task.redrive", id: "1" })).toBe("TOO_MANY_TASKS");
});

it("the timer of one attempt could end the next", () => {
  const board = new TaskBoard({ trailMax: 0 });
  for (const worker of "ab") board.register(worker);
  board.create("1", { runMs: 50 });
  const [first] = board.alarms;
  board.leave("a");
  expect(board.alarms).toEqual([expect.not.stringContaining(first ?? "")]);
});

it("thousands of tasks that one event concerns were one decision, which no record holds", () => {
  const board = new TaskBoard();
  for (const place of upTo(1_500))
    board.create(`${place}`.padEnd(500, "."), { limit: { key: "k", max: place < 2 ? 1 : 2_000 } });
  for (const act of [() => board.register("a", { slots: 2_000 }), () => board.leave("a")]) {
    act();
    expect(bytesOfData(board.changes)).toBeLessThan(300_000);
    board.pass(0);
    judge(board);
  }
  expect(board.claims).toEqual([]);
});

it("a worker whose registration arrived after its process was taken for dead got tasks, and a retry waited for it", () => {
  const board = new TaskBoard();
  board.register("a");
  board.doubt("a");
  board.register("a2");
  board.create("1", { backoffMs: 0 });
  expect(board.see("1")).toBe("waiting");
  board.register("c");
  board.fail("c", board.given("c")[0]?.token ?? 0);
  board.pass(0);
  expect(board.see("1")).toBe("running c");
  board.create("2");
  board.ask("a", { type: "worker.doubted" });
  expect(board.see("2")).toBe("running a");
});

it.each([
  { length: 3_500, meta: {}, isInline: true },
  { length: 3_500, meta: { trace: "t".repeat(900) }, isInline: false },
  { length: 5_000, meta: {}, isInline: false },
])("sends an input of $length bytes with its assignment: $isInline", ({ length, meta, isInline }) => {
  const board = new TaskBoard();
  const input = "x".repeat(length);
  board.register("a");
  board.create("1", { input, meta });
  const [assignment] = board.given("a");
  expect([assignment?.input, assignment?.isLarge]).toEqual(isInline ? [input, undefined] : [undefined, true]);
});

it("two idle workers kept setting the alarm of an overdue task again, so that it never rang", () => {
  const board = new TaskBoard();
  board.pause("t");
  for (const worker of "ab") board.register(worker);
  for (const id of "123") board.create(id, { waitMs: 1_000 });
  board.create("patient");
  board.nowMs += 2_000; // no alarm has rung yet
  board.resume("t");
  board.ring("fill a");
  expect(["1", "2", "3", "patient"].map((id) => board.see(id))).toEqual(["expired", "expired", "expired", "running a"]);
  board.ring("fill b");
  expect(board.alarms.filter((key) => /^(?:fill|wait) /.test(key))).toEqual([]);
  judge(board);
});
