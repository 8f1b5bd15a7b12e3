/** An application on a folder, and the options that are rejected before any storage is touched. */
import { cpSync, existsSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { inspect } from "node:util";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { type App, startApp } from "../../../src/app.js";
import { counter, double, failureOf, recorder, runShopTwice, startShop, useShop, welcome } from "../shop.js";
import { needsPosix } from "../../support/needs-posix.js";

let dir: string;
let storage: string;

beforeEach(() => {
  const parent = mkdtempSync(join(tmpdir(), "fractal-tree-app-"));
  dir = join(parent, "my data");
  storage = `file:${dir}`;
  return () => rmSync(parent, { recursive: true });
});

it("runs the shop, also from a file URL", async () => {
  expect(await runShopTwice({ storage: pathToFileURL(dir).href })).toEqual([]);
  expect(existsSync(dir)).toBe(true);
});

it("rejects a second replica and another application, and keeps the data", async () => {
  const { logger } = recorder();
  const first = await startShop({ storage });
  await useShop(first, 1);
  await expect(startShop({ storage, logger })).rejects.toThrow(/my data.*(process|in use)/);
  await first.stop();
  await expect(startShop({ storage, logger, name: "florist" })).rejects.toThrow(/shop, not of .*florist; give/);
  await using again = await startShop({ storage });
  await useShop(again, 2);
});

it("finds its data however the path is padded or quoted, and logs whether the folder is new", async () => {
  const info = vi.fn<(fields: object) => void>();
  const logger = { ...recorder().logger, info };
  const spellings = [storage, `${storage}\r\n`, `\uFEFF "${storage}" `, `file: '${dir}'`];
  for (const [visit, typed] of spellings.entries()) {
    info.mockClear();
    await (await startApp({ name: "shop", storage: typed, logger })).stop();
    const opened = { event: "app.storageOpened", location: dir, isNew: visit === 0 };
    expect(info.mock.calls.map(([fields]) => fields)).toContainEqual(expect.objectContaining(opened));
  }
});

it("keeps using a folder whose name has a line end, unless the other folder has data too", async () => {
  needsPosix("line ends in file names");
  const first = await startApp({ name: "shop", storage });
  await first.store.put("order", "paid");
  await first.stop();
  renameSync(dir, `${dir}\r`);
  const second = await startApp({ name: "shop", storage: `${storage}\r` });
  expect(await second.store.get("order")).toMatchObject({ value: "paid" });
  await second.stop();
  cpSync(`${dir}\r`, dir, { recursive: true });
  await expect(startApp({ name: "shop", storage: `${storage}\r` })).rejects.toThrow(
    /both ".*data\\r" and ".*data" hold/,
  );
});

it("frees the folder after a failed start", async () => {
  const schedules = { lost: { everyMs: 1_000, workflow: "missing" } };
  await expect(startApp({ name: "shop", storage, workflows: {}, schedules })).rejects.toThrow(/missing/);
  await using app = await startApp({ name: "shop", storage });
  expect(await app.schedules.list()).toEqual([]);
});

it("keeps a stored schedule that is no longer listed, without a next time", async () => {
  await (await startShop({ storage })).stop();
  const { logger, warnings } = recorder();
  const schedules = { nightly: { cron: "0 2 * * *", task: double, input: 4 } };
  await using app = await startApp({ name: "shop", storage, schedules, logger });
  expect(warnings).toEqual([]);
  expect(await app.schedules.get("weekly")).toMatchObject({
    nextTimesMs: [],
    problem: expect.stringContaining("lists"),
  });
});

it("runs stored work only after the caller has the application", async () => {
  const first = await startApp({ name: "shop", storage });
  await first.tasks.create({ type: "who", id: "stored", retry: { maxAttempts: 1 } });
  const run = await first.workflows.start([{ id: "who" }]);
  await first.stop();
  const who = (): string => app.name;
  const schedules = Object.fromEntries(
    ["a", "b"].map((name) => [name, { cron: "0 2 * * *", task: { type: "other" } }]),
  );
  const actors = [counter];
  const workflows = { definitions: [welcome], executors: { who } };
  await using app: App = await startApp({ name: "shop", storage, actors, tasks: { who }, workflows, schedules });
  expect(await app.tasks.result("stored")).toBe("shop");
  expect((await app.workflows.result(run)).steps["who"]).toMatchObject({ result: "shop" });
});

it("keeps running although its logger throws", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const { logger } = recorder();
  const info = (): never => {
    throw new Error("a logger that the test has broken");
  };
  await using app = await startApp({ name: "shop", storage, logger: { ...logger, info } });
  await app.store.put("key", 1);
  await app.stop();
  expect(await app.ended).toBe("stopped");
});

it("prints the stack of a failed handler if it has no logger", async () => {
  using warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  const error = new Error("out of paper");
  await using app = await startApp({ name: "shop", storage, tasks: { print: () => Promise.reject(error) } });
  const { result } = await app.tasks.create({ type: "print", retry: { maxAttempts: 1 } });
  await expect(result).rejects.toThrow("out of paper");
  const options = expect.objectContaining({ code: "task.failed", detail: error.stack });
  expect(warn).toHaveBeenCalledWith(expect.stringContaining("out of paper"), options);
});

const tasks = double.handler(() => 0);

it.each<[object, RegExp]>([
  [{ storage: undefined }, /^storage must be a postgres/],
  [{ storage: "postgersql://ann:hunter2@127.0.0.1/shop" }, /^storage must be/],
  [{ storage: "host=127.0.0.1 password=hunter2" }, /^storage must be/],
  [{ storage: '"postgres://ann:hunter2@127.0.0.1/shop' }, /^storage must be .*a quote without its partner/],
  [{ storage: "postgres://ann:hunter2@127.0.0.1/shop # live" }, /^storage must be .*a comment/],
  [{ storage: "DATABASE_URL=postgres://ann:hunter2@127.0.0.1/shop" }, /^storage must be .*the name of a variable/],
  [{ storage: "./data" }, /^storage must be .*put "file:" before it/],
  [{ storage: "file:undefined/data" }, /^storage must be .*an unset variable/],
  [{ storage: "file:postgres://ann:hunter2@127.0.0.1/shop" }, /^storage must be .*another storage/],
  [{ storage: "file:///data/100%zz%20" }, /^storage must be a file URL.*percent-encoding/],
  [{ storage: "file:$DATA_DIR" }, /^storage must be .*not expanded/],
  [{ storage: { password: "hunter2" } }, /^storage must be/],
  [{ storage: "jetstream" }, /^nats must be the address/],
  [{ storage: "jetstream", nats: ["nats://ann:hunter2@127.0.0.1"] }, /^nats must be the address/],
  [{ nats: "nats://ann:hunter2@127.0.0.1" }, /^nats must be left out/],
  [{ listenUrl: "pg://ann:hunter2@127.0.0.1" }, /^listenUrl must be/],
  [{ databaseUrl: "postgres://ann:hunter2@127.0.0.1" }, /^databaseUrl must be one of the options/],
  [{ canBeRoot: false }, /^canBeRoot must be true/],
  [{ schema: "My Schema" }, /^schema must be/],
  [{ failoverMs: 100 }, /^failoverMs must be/],
  [{ logger: {} }, /^logger must be/],
  [{ signal: AbortSignal.abort(new Error("cancelled")) }, /^cancelled/],
  [{ parts: { services: { leaseMs: 0 } } }, /leaseMs must be/],
  [{ parts: { actors: { maxAwake: 0 } } }, /maxAwake must be/],
  [{ tasks, parts: { tasks: { slots: 0 } } }, /slots must be/],
  [{ workflows: { pollMs: 0 } }, /pollMs must be/],
  [{ workflows: { executors: { greet: "hello" } } }, /^workflows.executors.greet must be a function/],
  [{ workflows: { definitions: [{ steps: [{ id: "a" }] }] } }, /^workflows.definitions\[0].name must be/],
  [
    { schedules: { nightly: { cron: "at two", task: { type: "a" } } } },
    /^schedules.nightly.cron must .*, got "at two"$/,
  ],
  [{ schedules: { weekly: { everyMs: 1_000, workflow: welcome } } }, /^workflows must be given/],
])("rejects wrong options %# without a password, and writes nothing", async (options, message) => {
  const error = await failureOf(startApp({ name: "shop", storage, ...options }));
  expect(error).toMatchObject({ message: expect.stringMatching(message) as string });
  expect(inspect(error, { depth: 9 })).not.toContain("hunter2");
  expect(existsSync(dir)).toBe(false);
});
