/** Which tasks are in memory. A window holds 10 tasks here, so the bound is 80. */
import { expect, it } from "vitest";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import { Queue } from "./turns/queue.js";

type Options = (index: number) => Partial<TaskWish>;

const BOUND = 80;

function queueWithWorker(): Queue {
  const queue = new Queue({ windowSize: 10, windowBytes: 10_000, keysMax: 1_000 });
  queue.send({ type: "worker.register", worker: "w", types: ["mail"], capabilities: {}, slots: 1, isPulling: false });
  return queue;
}

function create(queue: Queue, name: string, count: number, options: Options = () => ({})): readonly string[] {
  const ids = Array.from({ length: count }, (_, index) => `${name} ${index}`);
  for (const [index, id] of ids.entries())
    queue.send({ type: "task.create", task: { id, type: "mail", ...options(index) } });
  return ids;
}

/** Returns the tasks that have run. With `isFinal`, they fail. */
function run(queue: Queue, rounds: number, isFinal?: boolean): readonly string[] {
  const ids: string[] = [];
  const error = { message: "no paper", retryAfterMs: 60_000 };
  for (let round = 0; round < rounds; round += 1) {
    queue.advanceTo(queue.nowMs + 10);
    for (const { id, token } of queue.assignments.splice(0)) {
      ids.push(id);
      queue.send(
        isFinal === undefined ? { type: "task.complete", token } : { type: "task.fail", token, error, isFinal },
      );
    }
  }
  return ids;
}

it.each<[string, Options]>([
  ["a fair key each", (index) => ({ fairKey: `k${index}` })],
  ["a limit each", (index) => ({ limit: { key: `k${index}`, max: 1 } })],
  ["many fair keys at one limit", (index) => ({ fairKey: `k${index}`, limit: { key: "api", max: 1 } })],
  ["many limits of 1", (index) => ({ limit: { key: `k${index % 30}`, max: 1 } })],
  ["many priorities", (index) => ({ priority: index % 10, fairKey: `k${index % 7}` })],
])("keeps tasks with %s within the bound, and the worker busy", (_, options) => {
  const queue = queueWithWorker();
  create(queue, "task", 200, options);
  for (let round = 0; round < 200; round += 1) {
    expect(queue.held).toBeLessThanOrEqual(BOUND);
    expect(run(queue, 1)).toHaveLength(1);
  }
});

it("gives each key a turn in every round although memory cannot hold a task of each", () => {
  const queue = queueWithWorker();
  const firsts = Array.from(
    { length: 100 },
    (_, key) => create(queue, `k${key}`, 6, () => ({ fairKey: `k${key}` }))[0],
  );
  expect(run(queue, 100 + BOUND)).toEqual(expect.arrayContaining(firsts));
});

it("leaves a whole window to a type beside many that have no worker", () => {
  const queue = queueWithWorker();
  create(queue, "stuck", 300, (index) => ({ type: `type${index % 100}` }));
  run(queue, 3);
  expect(queue.held).toBe(BOUND / 2);
  create(queue, "mail", 30);
  expect(queue.held).toBe(BOUND / 2 + 1 + 10);
});

it("gives a tenant its turn although another's tasks have become due in memory beyond the bound", () => {
  const queue = queueWithWorker();
  for (let batch = 0; batch < 20; batch += 1) {
    create(queue, `large ${batch}`, 10, () => ({ fairKey: "large", delayMs: 5 }));
    queue.advanceTo(queue.nowMs + 10);
  }
  expect(queue.held).toBeGreaterThan(BOUND);
  create(queue, "small", 1, () => ({ fairKey: "small" }));
  expect(run(queue, 3)).toContain("small 0");
});

it("starts the backlog's tasks before a stream of later ones with a short delay", () => {
  const queue = queueWithWorker();
  const early = create(queue, "early", 30);
  const starts = early.flatMap((id) => {
    create(queue, `after ${id}`, 2, () => ({ delayMs: 5 }));
    return run(queue, 1);
  });
  expect(starts).toEqual(early);
});

it("does not let tasks that pass a limit keep out their key's tasks without one", () => {
  const queue = queueWithWorker();
  create(queue, "limited", 200, () => ({ limit: { key: "api", max: 5 } }));
  const free = create(queue, "free", 60);
  expect(run(queue, 60 + 20)).toEqual(expect.arrayContaining([...free]));
});

it("keeps redriven tasks in the backlog, with their round, their failures and the order of their limit", () => {
  const queue = queueWithWorker();
  const options: Options = () => ({ limit: { key: "account", max: 1 } });
  const dead = create(queue, "dead", 40, options);
  run(queue, 40, true);
  const before = create(queue, "before", 20, options);
  for (const id of dead) queue.send({ type: "task.redrive", id });
  const after = create(queue, "after", 2, options);
  expect(queue.held).toBe(1 + 10);
  expect(queue.send({ type: "task.follow", id: "dead 39" })).toMatchObject({ round: 1, end: null });
  expect(queue.send({ type: "task.describe", id: "dead 39" })).toMatchObject({
    task: { state: "limited", attempts: 0, failures: [{ message: "no paper" }] },
  });
  expect(run(queue, 70)).toEqual([...before, ...dead, ...after]);
  expect(queue.send({ type: "task.follow", id: "dead 39" })).toMatchObject({ end: { state: "completed", round: 1 } });
});

it("keeps the retries of redriven tasks in the backlog", () => {
  const queue = queueWithWorker();
  const ids = create(queue, "mail", 40);
  run(queue, 40, true);
  for (const id of ids) queue.send({ type: "task.redrive", id });
  run(queue, 40, false);
  expect(queue.held).toBe(10);
  queue.advanceTo(queue.nowMs + 60_000);
  expect(run(queue, 40)).toEqual(ids);
});
