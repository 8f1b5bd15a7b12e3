/** The feeder shares its table between the admission of tasks and the requests of clients. */
import { expect, it, onTestFinished, vi } from "vitest";
import { NO_CREATOR, NOT_CREATED } from "../../../machines/tasks/backlog/contract.js";
import type { TaskNotice, TaskWish } from "../../../machines/tasks/requests.js";
import { termsOf } from "../../../machines/tasks/rows.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { TableWriter } from "../../../src/tasks/backlog/table-writer.js";
import { seededRandom, SimulatedClock } from "../../../src/testing/index.js";
import { bulkById } from "./simulation/bulk-calls.js";
import { Roots } from "./simulation/roots.js";
import { SimulatedTable } from "./simulation/simulated-table.js";

it("admits due tasks while a crowd of requests waits for the table", async () => {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  // Reads as slow as the crowd's commits, so that the crowd outlasts the twenty commits of one slot.
  const find = table.find.bind(table);
  vi.spyOn(table, "find").mockImplementation((...names) => sleep(clock, 50).then(() => find(...names)));
  let starts = 0;
  const told = (notice: TaskNotice): void => {
    if (notice.type !== "task.assigned") return;
    starts += 1;
    void roots.send({ type: "task.complete", token: notice.assignment.token });
  };
  const roots: Roots = new Roots({ clock, random, table, told, breaks: (what) => expect.fail(what) });
  let startsBeforeLastAnswer: number | undefined;
  const play = async (): Promise<void> => {
    await roots.begin();
    for (let n = 0; n < 20; n++) await roots.send({ type: "task.create", task: { id: `t${n}`, type: "mail" } });
    const reads = Array.from({ length: 10_000 }, (_, n) => roots.send({ type: "task.describe", id: `other-${n}` }));
    const worker = { worker: "w", types: ["mail"], capabilities: {}, slots: 1, isPulling: false };
    await roots.send({ type: "worker.register", ...worker });
    await Promise.all(reads);
    startsBeforeLastAnswer = starts;
  };
  void play();
  await clock.runUntil(() => startsBeforeLastAnswer !== undefined, { withinMs: 60_000 });
  expect(startsBeforeLastAnswer).toBe(20);
});

it("fills the free slots with one read, although the window is smaller", async () => {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  let starts = 0;
  const told = (notice: TaskNotice): void => void (notice.type === "task.assigned" && (starts += 1));
  const roots = new Roots({ clock, random, table, told, breaks: (what) => expect.fail(what) });
  const readLanes = vi.spyOn(table, "readLanes");
  const play = async (): Promise<void> => {
    await roots.begin();
    for (let n = 0; n < 60; n++) await roots.send({ type: "task.create", task: { id: `t${n}`, type: "mail" } });
    readLanes.mockClear();
    const worker = { worker: "w", types: ["mail"], capabilities: {}, slots: 50, isPulling: false };
    await roots.send({ type: "worker.register", ...worker });
  };
  void play();
  await clock.runUntil(() => starts === 50, { withinMs: 60_000 });
  expect(readLanes).toHaveBeenCalledTimes(1);
});

it("serves a crowd of requests with a few reads of the table", async () => {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  const find = vi.spyOn(table, "find");
  const roots = new Roots({ clock, random, table, told: () => {}, breaks: (what) => expect.fail(what) });
  let isAnswered = false;
  const play = async (): Promise<void> => {
    await roots.begin();
    await Promise.all(Array.from({ length: 500 }, (_, n) => roots.send({ type: "task.describe", id: `other-${n}` })));
    isAnswered = true;
  };
  void play();
  await clock.runUntil(() => isAnswered, { withinMs: 60_000 });
  expect(find.mock.calls.flatMap(([ids]) => ids)).toHaveLength(500);
  expect(find.mock.calls.length).toBeLessThan(10);
});

it("sleeps through tasks that never reach the backlog, and still writes their records in time", async () => {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  vi.spyOn(table, "nextPoll").mockImplementation((signal) => sleep(clock, 60_000, signal));
  const rounds = vi.spyOn(TableWriter.prototype, "keepUp");
  onTestFinished(() => rounds.mockRestore());
  const roots = new Roots({ clock, random, table, told: () => {}, breaks: (what) => expect.fail(what) });
  const play = async (): Promise<void> => {
    await roots.begin();
    const worker = { worker: "w", types: ["mail"], capabilities: {}, slots: 30, isPulling: false };
    await roots.send({ type: "worker.register", ...worker });
    await sleep(clock, 100);
    rounds.mockClear();
    for (let n = 0; n < 30; n++) {
      await roots.send({ type: "task.create", task: { id: `t${n}`, type: "mail" } });
      await sleep(clock, 20);
    }
  };
  void play();
  expect(await clock.runUntil(() => table.records.size > 0, { withinMs: 1_200 })).toBe(true);
  expect(rounds.mock.calls.length).toBeLessThan(5);
});

const limit = { key: "account", max: 1 };

it.each([
  ["without a limit of 1 holds up neither a read nor a task with one", null, ["create", "read"]],
  ["with a limit of 1 holds up only a task with one", { limit }, ["read"]],
])("an import %s", async (_, terms, expected) => {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  const roots = new Roots({ clock, random, table, told: () => {}, breaks: (what) => expect.fail(what) });
  const task = ["mail", terms, null, NO_CREATOR, NOT_CREATED, null] as const;
  table.inbox = Array.from({ length: 4_000 }, (_each, n) => ({ lane: 0, number: n + 1, id: `t${n}`, task }));
  const answeredEarly: string[] = [];
  const answered = (name: string) => (): unknown => table.inbox.length > 1_000 && answeredEarly.push(name);
  const play = async (): Promise<void> => {
    await roots.begin();
    await Promise.all([
      roots.send({ type: "task.create", task: { id: "entry", type: "post", limit } }).then(answered("create")),
      roots.send({ type: "task.describe", id: "other" }).then(answered("read")),
    ]);
  };
  let isOver = false;
  void play().then(() => (isOver = true));
  await clock.runUntil(() => isOver, { withinMs: 60_000 });
  expect(answeredEarly.toSorted()).toEqual(expected);
});

it("counts all tasks of a committed import, however many batches it takes", async () => {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  const readInbox = table.readInbox.bind(table);
  vi.spyOn(table, "readInbox").mockImplementation(() => readInbox(2));
  const roots = new Roots({ clock, random, table, told: () => {}, breaks: (what) => expect.fail(what) });
  const task = ["mail", null, null, NO_CREATOR, NOT_CREATED, null] as const;
  table.inbox = Array.from({ length: 200 }, (_each, n) => ({ lane: 0, number: n + 1, id: `t${n}`, task }));
  let answer: unknown;
  void roots.begin().then(async () => (answer = await roots.send({ type: "task.stats" })));
  await clock.runUntil(() => answer !== undefined, { withinMs: 60_000 });
  expect(answer).toMatchObject({ answer: { stats: { tasks: { waiting: 200 } } } });
});

/** Writes tasks to the inbox, one a second, while no root can read it. Returns the tasks that start afterwards. */
async function startsAfterOutage(direct: readonly TaskWish[], written: readonly TaskWish[]): Promise<string[]> {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  const starts: string[] = [];
  let running = 0;
  const told = (notice: TaskNotice): void => {
    if (notice.type !== "task.assigned") return;
    const { id, token } = notice.assignment;
    starts.push(running > 0 ? `${id} beside another` : id);
    running += 1;
    clock.setTimeout(() => void roots.send({ type: "task.complete", token }, () => (running -= 1)), 100);
  };
  const roots: Roots = new Roots({ clock, random, table, told, breaks: (what) => expect.fail(what) });
  const play = async (): Promise<void> => {
    await roots.begin();
    const worker = { worker: "w", types: ["mail"], capabilities: {}, slots: 5, isPulling: false };
    await roots.send({ type: "worker.register", ...worker });
    for (const task of direct) await roots.send({ type: "task.create", task });
    const outage = vi.spyOn(table, "readInbox").mockRejectedValue(new Error("the connection was lost"));
    for (const wish of written) {
      table.insert({ id: wish.id, task: [wish.type, termsOf(wish), null, NO_CREATOR, NOT_CREATED, null] })();
      await sleep(clock, 1_000);
    }
    await sleep(clock, 60_000);
    outage.mockRestore();
    await sleep(clock, 5_000);
  };
  let isOver = false;
  void play().then(() => (isOver = true));
  await clock.runUntil(() => isOver, { withinMs: 600_000 });
  return starts;
}

const mail = (id: string, terms: Partial<TaskWish> = {}): TaskWish => ({ id, type: "mail", limit, ...terms });

it("counts a delay and a wait from the call that wrote the task to the inbox", async () => {
  const written = [
    mail("expired", { waitMs: 30_000 }),
    mail("in time", { waitMs: 90_000 }),
    mail("overdue", { delayMs: 30_000, waitMs: 60_000 }),
    mail("not due", { delayMs: 90_000 }),
  ];
  expect(await startsAfterOutage([], written)).toEqual(["in time", "overdue"]);
});

it.each([1, 5])("starts %i delayed tasks of a key after one that was committed before they were due", async (count) => {
  const delayed = Array.from({ length: count }, (_, n) => mail(`renew ${n}`, { delayMs: 20_000 + n }));
  const ids = delayed.map(({ id }) => id);
  expect(await startsAfterOutage(delayed, [mail("cancel")])).toEqual(["cancel", ...ids]);
  expect(await startsAfterOutage([], [...delayed, mail("cancel")])).toEqual(["cancel", ...ids]);
});

it("cancels in bulk a task that leaves the root for its retry meanwhile", async () => {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  let token = 0;
  const told = (notice: TaskNotice): void => {
    if (notice.type === "task.assigned") token = notice.assignment.token;
  };
  const roots = new Roots({ clock, random, table, told, breaks: (what) => expect.fail(what) });
  let left: unknown;
  const play = async (): Promise<void> => {
    await roots.begin();
    const worker = { worker: "w", types: ["mail"], capabilities: {}, slots: 1, isPulling: false };
    await roots.send({ type: "worker.register", ...worker });
    await roots.send({ type: "task.create", task: { id: "failing", type: "mail", backoffMs: 60_000 } });
    for (const id of ["d1", "d2"])
      await roots.send({ type: "task.create", task: { id, type: "mail", delayMs: 60_000 } });
    await roots.send({ type: "task.create", task: { id: "newest", type: "print" } });
    let failing: Promise<unknown> | undefined;
    await bulkById(roots, { action: "cancel", filter: { state: null }, reason: "", limit: 1 }, () => {
      failing ??= roots.send({ type: "task.fail", token, error: { message: "no paper" }, isFinal: false });
    });
    left = await roots.send({ type: "task.stats" });
  };
  void play();
  await clock.runUntil(() => left !== undefined, { withinMs: 30_000 });
  expect(left).toMatchObject({ answer: { stats: { backlog: 0, tasks: { delayed: 0 } } } });
});

it("cancels a committed task while the inbox still has the row of a deleted one with its id", async () => {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
  const roots = new Roots({ clock, random, table, told: () => {}, breaks: (what) => expect.fail(what) });
  const write = table.write.bind(table);
  const answers: unknown[] = [];
  const play = async (): Promise<void> => {
    await roots.begin();
    await sleep(clock, 1_000);
    vi.spyOn(table, "write").mockImplementation((...change) => sleep(clock, 2_000).then(() => write(...change)));
    for (let round = 0; round < 2; round++) {
      table.insert({ id: "reminder", task: ["mail", null, null, NO_CREATOR, NOT_CREATED, null] })();
      answers.push(await roots.send({ type: "task.cancel", id: "reminder", reason: "" }));
      await roots.send({ type: "task.delete", task: "reminder", reason: "" });
    }
  };
  void play();
  await clock.runUntil(() => answers.length === 2, { withinMs: 30_000 });
  const cancelled = { answer: { type: "task.cancelled" } };
  expect(answers).toMatchObject([cancelled, cancelled]);
});
