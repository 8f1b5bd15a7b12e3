/** The feeder shares its table between the admission of tasks and the requests of clients. */
import { expect, it, vi } from "vitest";
import { NO_CREATOR, NOT_CREATED } from "../../../machines/tasks/backlog/contract.js";
import type { TaskNotice } from "../../../machines/tasks/requests.js";
import { seededRandom, SimulatedClock } from "../../../src/testing/index.js";
import { Roots } from "./simulation/roots.js";
import { SimulatedTable } from "./simulation/simulated-table.js";

it("admits due tasks while a crowd of requests waits for the table", async () => {
  const clock = new SimulatedClock();
  const random = seededRandom(1);
  const table = new SimulatedTable(clock, random);
  table.isCalm = true;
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
