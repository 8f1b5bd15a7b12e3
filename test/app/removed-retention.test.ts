/** What remains of a recorded setting that no running replica gives. */
import { expect, it } from "vitest";
import { withoutShortRetention } from "../../src/app/settings/removed-retention.js";

const DAY_MS = 86_400_000;

it.each([
  ["parts.services.tasks.endedMs", 1_000, undefined, undefined],
  ["parts.services.tasks.endedMs", DAY_MS, DAY_MS, DAY_MS],
  ["parts.services.tasks.endedMax", 20_000, 20_000, undefined],
  ["parts.services.tasks.deadMs", DAY_MS, undefined, undefined],
  ["parts.services.workstreams.failedMs", DAY_MS, undefined, undefined],
  ["parts.services.store.historyMax", 10, undefined, undefined],
  ["parts.services.tasks.tasksMax", 10, 10, 10],
  ["workflows.retention", { endedMs: DAY_MS }, {}, undefined],
  ["workflows.retention", { endedMax: 3 }, undefined, undefined],
  ["workflows.retention", { endedMax: 5_000, endedMs: 1 }, { endedMax: 5_000 }, undefined],
  ["actors.order.retention", { doneMs: 900 * DAY_MS }, undefined, undefined],
  ["actors.order.retention", { keysMs: 2 * DAY_MS, deadLettersMs: 1 }, { keysMs: 2 * DAY_MS }, { keysMs: 2 * DAY_MS }],
  ["actors.order.history.keepMs", DAY_MS, undefined, undefined],
  ["actors.order.history.keepAfterDelete", true, true, true],
])("%s of %j becomes %j, or %j on PostgreSQL", (name, recorded, inLog, onPostgres) => {
  const remainders = [false, true].map(
    (isOnPostgres) => withoutShortRetention({ [name]: recorded }, isOnPostgres)[name],
  );
  expect(remainders).toEqual([inLog, onPostgres]);
});
