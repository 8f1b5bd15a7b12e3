/** Bulk calls, lists and counts between replicas of this release and of 0.5.0 (d39edd44) or a later one. */
import { expect, it } from "vitest";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { loadRelease, PREVIOUS } from "./releases.js";

it.for([
  [PREVIOUS, "current"],
  ["current", PREVIOUS],
  ["b4eaf577", "current"],
  ["current", "b4eaf577"],
  ["e6e273f1", "current"],
  ["current", "e6e273f1"],
  ["cc7d8752", "current"],
  ["current", "cc7d8752"],
  ["e67a37e7", "current"],
  ["current", "e67a37e7"],
  ["60b15800", "current"],
  ["current", "60b15800"],
  ["d39edd44", "current"],
  ["current", "d39edd44"],
] as const)("work under a root of %s, from a replica of %s", async ([rootRelease, otherRelease]) => {
  const [ofRoot, ofOther] = await Promise.all([loadRelease(rootRelease), loadRelease(otherRelease)]);
  await using postgres = await startPostgres(await findPostgres());
  const options = { name: "shop", storage: postgres.connectionString };
  await using root = await ofRoot.startApp(options);
  await using other = await ofOther.startApp(options);
  const { tasks } = other;
  await Promise.all(Array.from({ length: 1_500 }, () => root.tasks.create({ type: "mail" })));

  expect(await tasks.cancelMany({ type: "mail" })).toEqual({ count: 1_500 });
  expect(await tasks.list({ state: "waiting" })).toEqual([]);
  expect(await tasks.redriveMany({ state: "cancelled" })).toEqual({ count: 1_500 });
  expect(await tasks.stats()).toMatchObject({ tasks: { waiting: 1_500 } });

  const [cancelled, later] = await Promise.all([
    tasks.cancelMany({ type: "mail" }),
    tasks.create({ type: "mail", id: "later" }),
  ]);
  // A client of 0.5.0 sends both calls in one batch, which has no order in time.
  if (otherRelease === "d39edd44") return;
  expect(cancelled).toEqual({ count: 1_500 });
  expect(await tasks.get(later.id)).toMatchObject({ state: "waiting" });
});
