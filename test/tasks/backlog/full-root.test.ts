/** Due tasks still start when tasks for tomorrow have filled the root. Its `tasksMax` is 48, with a reserve of 4. */
import { expect, it } from "vitest";
import type { TaskNotice, TaskWish } from "../../../machines/tasks/requests.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { seededRandom, SimulatedClock } from "../../../src/testing/index.js";
import { Roots } from "./simulation/roots.js";
import { SimulatedTable } from "./simulation/simulated-table.js";

const TOMORROW = { delayMs: 86_400_000 };

type Handler = (roots: Roots, token: number) => void;

/** Registers a worker after `prepare`, and returns the tasks that it gets. Without `handle`, they never end. */
async function startsAfter(
  slots: number,
  prepare: (roots: Roots) => Promise<void>,
  handle?: Handler,
): Promise<string[]> {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  const starts: string[] = [];
  const told = (notice: TaskNotice): void => {
    if (notice.type !== "task.assigned") return;
    starts.push(notice.assignment.id);
    handle?.(roots, notice.assignment.token);
  };
  const roots: Roots = new Roots({ clock, random, table, told, breaks: (what) => expect.fail(what) });
  const play = async (): Promise<void> => {
    await roots.begin();
    await prepare(roots);
    const worker = { worker: "w", types: ["mail"], capabilities: {}, slots, isPulling: false };
    await roots.send({ type: "worker.register", ...worker });
    await sleep(clock, 5_000);
  };
  let isOver = false;
  const playing = play().finally(() => (isOver = true));
  await Promise.all([playing, clock.runUntil(() => isOver, { withinMs: 60_000 })]);
  return starts;
}

async function create(roots: Roots, name: string, count: number, terms: Partial<TaskWish> = {}): Promise<void> {
  for (let n = 0; n < count; n++)
    await roots.send({ type: "task.create", task: { id: `${name} ${n}`, type: "mail", ...terms } });
}

/** Tasks with `replace` never leave the root. */
async function fill(roots: Roots, type: string, count: number): Promise<void> {
  for (let n = 0; n < count; n++)
    await create(roots, `${type} ${n}`, 1, { type, ...TOMORROW, replace: { key: `${n}` } });
}

it("gives the free slots to the higher priority", async () => {
  const starts = await startsAfter(10, async (roots) => {
    await fill(roots, "mail", 48);
    await create(roots, "newsletter", 20);
    await create(roots, "password", 20, { priority: 5 });
  });
  expect(starts).toEqual(Array.from({ length: 10 }, (_, n) => `password ${n}`));
});

it("redrives tasks that are not due into the backlog, and keeps the reserve from them", async () => {
  const outcomes: unknown[] = [];
  const starts = await startsAfter(1, async (roots) => {
    await create(roots, "reminder", 5, TOMORROW);
    for (let n = 0; n < 5; n++) await roots.send({ type: "task.cancel", id: `reminder ${n}`, reason: "" });
    await fill(roots, "mail", 45);
    for (let n = 0; n < 5; n++) outcomes.push(await roots.send({ type: "task.redrive", id: `reminder ${n}` }));
    expect(roots.held).toBeLessThanOrEqual(48);
    await create(roots, "due", 1);
  });
  expect(starts).toEqual(["due 0"]);
  expect(outcomes).toMatchObject(Array.from({ length: 5 }, () => ({ answer: { type: "task.redriven" } })));
});

it("starts a due task although a large delayed one has overfilled its window", async () => {
  const starts = await startsAfter(1, async (roots) => {
    await create(roots, "small", 1, TOMORROW);
    await create(roots, "large", 1, { ...TOMORROW, input: "x".repeat(700) });
    await fill(roots, "mail", 46);
    await fill(roots, "print", 2);
    await create(roots, "due", 1);
  });
  expect(starts).toEqual(["due 0"]);
});

it("starts a due task although more tasks for tomorrow were redriven than their window holds", async () => {
  const starts = await startsAfter(1, async (roots) => {
    await create(roots, "reminder", 10, TOMORROW);
    for (let n = 0; n < 10; n++) await roots.send({ type: "task.cancel", id: `reminder ${n}`, reason: "" });
    for (let n = 0; n < 10; n++) await roots.send({ type: "task.redrive", id: `reminder ${n}` });
    await fill(roots, "mail", 38);
    await fill(roots, "print", 2);
    await create(roots, "due", 1);
  });
  expect(starts).toEqual(["due 0"]);
});

it("holds no retries of a type whose tasks all fail", async () => {
  let heldMax = 0;
  const prepare = async (roots: Roots): Promise<void> => {
    await fill(roots, "mail", 48);
    await fill(roots, "print", 2);
    await create(roots, "failing", 100, { backoffMs: 60_000 });
  };
  const starts = await startsAfter(5, prepare, (roots, token) => {
    heldMax = Math.max(heldMax, roots.held);
    void roots.send({ type: "task.fail", token, error: { message: "no paper" }, isFinal: false });
  });
  expect(starts).toHaveLength(100);
  // Five tasks run, and one waits.
  expect(heldMax).toBeLessThanOrEqual(50 + 6);
});

it("lets a redriven task that never leaves the root use the reserve only if it is due", async () => {
  const outcomes: unknown[] = [];
  const ids = ["later 0", "due 0"];
  const starts = await startsAfter(1, async (roots) => {
    await create(roots, "due", 1, { debounce: { key: "due", delayMs: 1 } });
    await create(roots, "later", 1, { ...TOMORROW, replace: { key: "later" } });
    for (const id of ids) await roots.send({ type: "task.cancel", id, reason: "" });
    await fill(roots, "mail", 48);
    for (const id of ids) outcomes.push(await roots.send({ type: "task.redrive", id }));
  });
  expect(outcomes).toMatchObject([{ refusal: { code: "TOO_MANY_TASKS" } }, { answer: { type: "task.redriven" } }]);
  expect(starts).toEqual(["due 0"]);
});
