/** Bulk calls, lists and counts between replicas of the previous release and of this one. */
import { expect, it } from "vitest";
import { startApp } from "../../src/app.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { loadRelease, PREVIOUS } from "./releases.js";

it.each(["previous", "current"])("work under a root of the %s release", async (rootRelease) => {
  const previous = (await loadRelease(PREVIOUS)).startApp;
  const [startRoot, startOther] = rootRelease === "previous" ? [previous, startApp] : [startApp, previous];
  await using postgres = await startPostgres(await findPostgres());
  const options = { name: "shop", storage: postgres.connectionString };
  await using root = await startRoot(options);
  await using other = await startOther(options);
  const { tasks } = other;
  await Promise.all(Array.from({ length: 1_500 }, () => root.tasks.create({ type: "mail" })));

  expect(await tasks.cancelMany({ type: "mail" })).toEqual({ count: 1_500 });
  expect(await tasks.list({ state: "waiting" })).toEqual([]);
  expect(await tasks.redriveMany({ state: "cancelled" })).toEqual({ count: 1_500 });
  expect(await tasks.stats()).toMatchObject({ tasks: { waiting: 1_500 } });
});
