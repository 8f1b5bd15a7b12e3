/** What the root does with a wake, and with the report of a new checkpoint. */
import { expect, it } from "vitest";
import type { Assignment } from "../../../machines/tasks/requests.js";
import { TaskBoard } from "./kit.js";

class Queue extends TaskBoard {
  constructor() {
    super();
    this.create("x");
  }

  /** Registers the worker, which begins the task. */
  begin(): Assignment {
    this.register("a");
    const assignment = this.given("a")[0] as Assignment;
    this.ask("a", { type: "task.begin", token: assignment.token });
    return assignment;
  }

  wake(): void {
    this.ask("boss", { type: "task.reschedule", task: "x", delayMs: 0, reason: "", isWake: true });
    this.pass(1);
  }

  snooze(): string {
    const token = this.view.stand("x").token as number;
    const error = { message: "", retryAfterMs: 60_000 };
    this.ask("a", { type: "task.fail", token, error, isFinal: false, isSnooze: true });
    this.pass(1);
    return this.see("x");
  }
}

it("a wake ends only the next snooze of a running task, and makes a delayed task due", () => {
  const queue = new Queue();
  queue.begin();
  queue.wake();
  expect([queue.snooze(), queue.snooze()]).toEqual(["running a", "delayed"]);
  queue.wake();
  expect([queue.see("x"), queue.snooze()]).toEqual(["running a", "delayed"]);
});

it("a wake before the first attempt ends no snooze", () => {
  const queue = new Queue();
  queue.wake();
  queue.begin();
  expect(queue.snooze()).toBe("delayed");
});

it("a wake ends the snooze that an interrupted attempt reports later, and that attempt counts no more", () => {
  const queue = new Queue();
  const { token } = queue.begin();
  queue.leave("a");
  queue.wake();
  expect(queue.begin().firstToken).toBe(token);
  expect(queue.snooze()).toBe("running a");
  expect(queue.rows("interrupted")).not.toMatchObject([["x", { firstToken: token }]]);
});

it("a wake leaves nothing behind an ended task", () => {
  const queue = new Queue();
  const { token } = queue.begin();
  queue.wake();
  queue.complete("a", token);
  queue.wake();
  expect([queue.see("x"), queue.rows("woken")]).toEqual(["completed", []]);
});

it("new checkpoints reset the interruptions 20 times", () => {
  const queue = new Queue();
  let crashes = 0;
  for (; queue.see("x") !== "dead" && crashes < 100; crashes += 1) {
    const { token, isOffer } = queue.begin();
    if (isOffer === true) queue.ask("a", { type: "task.begin", token, hasAdvanced: true });
    queue.leave("a");
  }
  expect([crashes, queue.describe("x").attempts]).toEqual([26, 0]);
});
