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

it("gives a key in the backlog its turn although new keys arrive as fast as tasks start", () => {
  const queue = queueWithWorker();
  const early = create(queue, "early", BOUND, (index) => ({ fairKey: `early ${index}` }));
  const starts = early.flatMap((id) => {
    create(queue, `after ${id}`, 1, () => ({ fairKey: `after ${id}` }));
    return run(queue, 1);
  });
  expect(starts).toEqual(early);
});

it("gives a key its turn at a limit whose line is full of tasks that never leave memory", () => {
  const queue = queueWithWorker();
  const limit = { key: "api", max: 2 };
  const replacing =
    (name: string): Options =>
    (index) => ({ limit, fairKey: name + index, replace: { key: name + index } });
  create(queue, "before", 100, replacing("before"));
  create(queue, "plain", 1, () => ({ limit, fairKey: "plain" }));
  create(queue, "after", 100, replacing("after"));
  expect(run(queue, 101)).toContain("plain 0");
});

it("leaves the whole window to others beside tasks that never leave memory", () => {
  const queue = queueWithWorker();
  create(queue, "replacing", 100, (index) => ({ replace: { key: `k${index}` } }));
  create(queue, "plain", 30);
  expect(queue.held).toBe(100 + 10);
});

it.each([
  [1, "it is in the backlog: it waits for its turn"],
  [2, "it is in the backlog, with 1 other task like it: it waits for its turn"],
  [3, "it is in the backlog, with 2 other tasks like it: it waits for its turn"],
])("explains the place of a task in a backlog of %i", (count, explanation) => {
  const queue = queueWithWorker();
  create(queue, "held", 1 + 10);
  create(queue, "stored", count);
  expect(queue.send({ type: "task.describe", id: "stored 0" })).toMatchObject({ task: { explanation } });
});

it("reports tasks that keep failing while their retries wait in the backlog, until they are cancelled", () => {
  const queue = queueWithWorker();
  create(queue, "reminder", 10, () => ({ delayMs: 86_400_000 }));
  create(queue, "failing", 3, () => ({ attemptsMax: 9 }));
  for (let attempt = 0; attempt < 3; attempt += 1) {
    queue.advanceTo(queue.nowMs + 60_000);
    expect(run(queue, 3, false)).toHaveLength(3);
  }
  expect(queue.held).toBe(10);
  expect(queue.send({ type: "task.health" })).toMatchObject({
    health: { retrying: [{ id: "failing 0", attempts: 3, count: 3 }] },
  });
  queue.send({ type: "task.cancel", id: "failing 0", reason: "" });
  expect(queue.send({ type: "task.health" })).toMatchObject({ health: { retrying: [{ id: "failing 1", count: 2 }] } });
  queue.send({ type: "task.sweep", action: "cancel", filter: { state: null }, reason: "", limit: 9 });
  expect(queue.isEmpty).toBe(true);
  expect(queue.send({ type: "task.health" })).not.toHaveProperty("health.retrying");
});

it("gives every slot to urgent tasks although many lower priorities have filled the bound", () => {
  const queue = new Queue({ windowSize: 60, windowBytes: 10_000, keysMax: 1_000 });
  queue.send({ type: "worker.register", worker: "w", types: ["mail"], capabilities: {}, slots: 2, isPulling: false });
  create(queue, "routine", 900, (index) => ({ priority: Math.floor(index / 20) }));
  const urgent = create(queue, "urgent", 20, () => ({ priority: 1_000_000 }));
  expect(run(queue, 11).slice(2)).toEqual(urgent);
});
