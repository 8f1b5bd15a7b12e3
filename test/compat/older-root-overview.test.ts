/** During a deploy, a new replica's dashboard reads from a root that cannot filter schedules and has no charts. */
import { expect, test } from "vitest";
import { startApp } from "../../src/app.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { recorder } from "../app/shop.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { loadRelease } from "./releases.js";

test("under a root of 0.2.0, the overview's counts equal their lists", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const storage = postgres.connectionString;
  const options = { name: "shop", storage, failoverMs: PATIENCE_MS, logger: recorder().logger };
  await using root = await (await loadRelease("ffb50437")).startApp(options);
  await using app = await startApp({ ...options, canBeRoot: false });
  for (const name of ["a", "b"]) await root.schedules.declare(name, { cron: "0 6 1 1 *", task: { type: "report" } });
  await root.schedules.pause("b");
  await root.tasks.create({ type: "fax" });
  await root.tasks.pause("mail");

  const observer = new Observer(app.node, { timeoutMs: PATIENCE_MS });
  const concerns = await observer.read("attention", {});
  expect(concerns.map(({ text }) => text)).toEqual(["1 unrunnable task", "1 paused task type", "1 paused schedule"]);
  expect((await observer.read("queues", { show: "unrunnable" })).items).toMatchObject([{ type: "fax", waiting: 1 }]);
  expect((await observer.read("schedules", { show: "paused" })).items).toMatchObject([{ name: "b" }]);
  expect((await observer.read("schedules", { show: "blocked" })).items).toEqual([]);
  await expect(observer.read("taskTrend", {})).rejects.toThrow("older release");
});
