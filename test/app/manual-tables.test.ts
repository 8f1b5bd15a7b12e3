/** The manual's comparison of tasks, runs and actors, and its table of settings, say what an application does. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { createMachine, fromPromise } from "xstate";
import { actorKind, operation, task } from "../../src/app.js";
import { testApp } from "../../src/testing/index.js";
import { recorder } from "./shop.js";

const read = (file: string): string => readFileSync(new URL(`../../${file}`, import.meta.url), "utf8");

/** The cells of a row of the comparison: for a task, a run and an actor. */
function row(subject: string): string[] {
  const lines = read("docs/reference/tasks.md").split("\n");
  const line = lines.find((each) => each.startsWith(`| ${subject}  `) || each.startsWith(`| ${subject} |`)) ?? "";
  return line
    .split("|")
    .slice(2, -1)
    .map((cell) => cell.trim());
}

/** Describes the outcome of a call in the words of the comparison. */
function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    (value) => `Returns \`${JSON.stringify(value)}\``,
    ({ code, reason }: { code: string; reason?: string }) =>
      code === "REQUEST_REFUSED" ? `Rejects with the reason \`${reason}\`` : `Rejects with the code \`${code}\``,
  );
}

const HOUR = 3_600_000;
const job = task("job", operation<string, void>(), { retry: { maxAttempts: 1 } });
const nap = [{ id: "nap", sleep: HOUR }];

/** Work of the name `flaky` fails until `repair`, and work of the name `slow` runs until `release`. */
async function start(options: object = {}) {
  let isBroken = true;
  let release = (): void => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  const signals: AbortSignal[] = [];
  const undone: string[] = [];
  const flaky = (): Promise<void> => (isBroken ? Promise.reject(new Error("broken")) : Promise.resolve());
  const slow = ({ signal }: { signal: AbortSignal }): Promise<void> => {
    signals.push(signal);
    return released;
  };
  const machine = createMachine({
    initial: "idle",
    states: {
      idle: { on: { work: "working" } },
      working: { invoke: { src: fromPromise(flaky), onDone: "finished" } },
      finished: { type: "final" },
    },
  });
  const kind = actorKind("thing", machine, { retry: { maxAttempts: 1 } });
  const app = await testApp({
    name: "manual",
    logger: recorder().logger,
    actors: [kind],
    tasks: job.handler((attempt) => (attempt.input === "slow" ? slow(attempt) : flaky())),
    workflows: { executors: { flaky, slow, undo: ({ runId }) => void undone.push(runId) } },
    ...options,
  });
  return {
    app,
    tasks: app.tasks,
    runs: app.workflows,
    actors: app.actors.of(kind),
    signals,
    undone,
    release,
    repair: () => void (isBroken = false),
    [Symbol.asyncDispose]: () => app.stop(),
  };
}

it("a duplicate id keeps the first task, run and actor", async () => {
  await using all = await start();
  const { tasks, runs, actors } = all;
  await tasks.create(job, "first", { id: "a", delayMs: HOUR });
  await runs.start(nap, { id: "a", tags: ["first"] });
  await actors.create("a");
  const { isNew } = await tasks.create(job, "second", { id: "a" });
  expect(await runs.start(nap, { id: "a", tags: ["second"] })).toBe("a");
  const { isDuplicate } = await actors.create("a");
  expect(await tasks.get("a")).toMatchObject({ input: "first" });
  expect(await runs.list()).toMatchObject([{ tags: ["first"] }]);
  expect(row("A duplicate id")).toEqual([
    `\`create\` returns the first task, with \`isNew: ${isNew}\``,
    "`start` returns the id, and keeps the first run",
    `\`create\` returns the actor, with \`isDuplicate: ${isDuplicate}\``,
  ]);
});

it.each(["get", "explain"] as const)("%s of an unknown id ends as the comparison says", async (method) => {
  await using all = await start();
  const calls = [all.tasks[method]("none"), all.runs[method]("none"), all.actors[method]("none")];
  expect(row(`\`${method}\` of an unknown id`)).toEqual(await Promise.all(calls.map(outcomeOf)));
});

it("the comparison names every state", () => {
  const declared = [
    /type TaskState =[^;]+/.exec(read("machines/tasks/task.ts")),
    /type RunStatus =[^;]+/.exec(read("machines/workflows/lifecycles.ts")),
    /type ActorStatus =[^;]+/.exec(read("src/actors/state/state.ts")),
  ].map((union) => union?.[0].match(/(?<=")\w+(?=")/g));
  const ended = row("Ended");
  const listed = row("Unfinished").map((cell, column) =>
    `${cell.replace(/^`\w+` is/, "")} ${ended[column]}`.match(/(?<=`)\w+(?=`)/g),
  );
  expect(listed).toEqual(declared);
});

it("lists have the order and the paging of the comparison", async () => {
  await using all = await start();
  const { app, tasks, runs, actors } = all;
  for (const id of ["b", "c", "a"]) {
    await Promise.all([tasks.create(job, id, { id, delayMs: HOUR }), runs.start(nap, { id }), actors.create(id)]);
    await app.pass(1_000);
  }
  const idsOf = async (list: Promise<readonly { id: string }[]>): Promise<string> =>
    (await list).map(({ id }) => id).join("");
  const orders: Record<string, string> = { bca: "Oldest first", acb: "Newest first", abc: "By id" };
  const lists = await Promise.all([tasks.list(), runs.list(), actors.list()].map(idsOf));
  expect(row("Order of `list`")).toEqual(lists.map((ids) => orders[ids]));

  const second = { limit: 1, offset: 1 };
  const pages = [tasks.list(second), runs.list(second), actors.list({ limit: 1, after: "a" })];
  expect(await Promise.all(pages.map(idsOf))).toEqual(["c", "c", "b"]);

  await Promise.all(Array.from({ length: 100 }, () => tasks.create(job, "more", { delayMs: HOUR })));
  await Promise.all(Array.from({ length: 100 }, () => runs.start(nap)));
  await Promise.all(Array.from({ length: 1_000 }, (_, number) => actors.create(`more-${number}`)));
  expect(row("Paging of `list`")).toEqual([
    `\`limit\` (${(await tasks.list()).length}) and \`offset\``,
    `\`limit\` (${(await runs.list()).length}) and \`offset\``,
    `\`limit\` (${(await actors.list()).length.toLocaleString("en-US")}) and \`after\`, the last id`,
  ]);
});

it("cancel aborts a task, and lets a run's step finish before its undo", async () => {
  await using all = await start();
  const { app, tasks, runs, actors, signals } = all;
  await tasks.create(job, "slow", { id: "a" });
  await expect.poll(() => signals).toHaveLength(1);
  await runs.start([{ id: "slow", undo: "undo" }], { id: "a" });
  await expect.poll(() => signals).toHaveLength(2);
  await Promise.all([tasks.cancel("a"), runs.cancel("a")]);
  await expect.poll(() => signals.map(({ aborted }) => aborted)).toEqual([true, false]);
  expect(await runs.get("a")).toMatchObject({ status: "cancelling" });
  all.release();
  await app.pass(0);
  expect(await runs.get("a")).toMatchObject({ status: "cancelled" });
  expect(all.undone).toEqual(["a"]);
  expect(actors).not.toHaveProperty("cancel");
  expect(row("Cancel")).toEqual([
    "`cancel` aborts the handler's signal",
    "`cancel` lets running steps finish, and then undoes the steps",
    "There is no `cancel`. Send an event, or `delete` the actor",
  ]);
});

it("redrive, rerun and resume continue the states that the comparison names", async () => {
  await using all = await start();
  const { app, tasks, runs, actors } = all;
  await tasks.create(job, "flaky", { id: "dead" });
  await tasks.create(job, "flaky", { id: "cancelled", delayMs: 1_000 });
  await tasks.cancel("cancelled");
  await tasks.pause(job);
  await tasks.create(job, "flaky", { id: "expired", waitMs: 1_000 });
  await runs.start([{ id: "flaky" }], { id: "failed" });
  await runs.start(nap, { id: "cancelled" });
  await runs.cancel("cancelled");
  await actors.create("paused");
  await actors.send("paused", { type: "work" });
  await app.pass(2_000);
  await tasks.resume(job);
  await app.pass(0);
  const stopped = [...(await tasks.list()), ...(await runs.list()), ...(await actors.list())];
  for (const each of stopped) expect("state" in each ? each.state : each.status).toBe(each.id);

  all.repair();
  for (const id of ["dead", "cancelled", "expired"]) await tasks.redrive(id);
  await runs.rerun("failed");
  await expect(runs.rerun("cancelled")).rejects.toMatchObject({ code: "WORKFLOW_REFUSED" });
  await actors.resume("paused");
  await app.pass(0);
  expect(await tasks.list({ state: "completed" })).toHaveLength(3);
  expect(await runs.get("failed")).toMatchObject({ status: "completed" });
  expect(await actors.get("paused")).toMatchObject({ status: "done" });
  expect(row("Retry by hand")).toEqual([
    "`redrive` a `dead`, `cancelled` or `expired` task",
    "`rerun` a `failed` run. A `cancelled` run is final",
    "`resume` a `paused` actor",
  ]);
});

it("each option in the table of common settings exists", async () => {
  const paths = read("docs/operations/production.md").match(/(?<=\| `)(?:parts|workflows)\.[\w.]+/g) ?? [];
  expect(paths.length).toBeGreaterThan(10);
  const optionsOf = (path: string): object => {
    const value: unknown = path.endsWith("capabilities") ? ["gpu"] : 2_000;
    return Object(path.split(".").reduceRight((inner, name) => ({ [name]: inner }), value));
  };
  for (const path of paths) {
    await expect(start(optionsOf(`${path}Misspelt`)), path).rejects.toMatchObject({ code: "INVALID_OPTION" });
    await (await start(optionsOf(path))).app.stop();
  }
});
