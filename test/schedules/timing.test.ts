/** Cron expressions and time zones that were written for another scheduler, or are easily misread. */
import { Cron } from "croner";
import { expect, test } from "vitest";
import type { ScheduleSpec } from "../../machines/schedules/requests.js";
import { memoryLog } from "../../src/index.js";
import { hosting, schedules } from "../../src/services.js";
import { clientOf } from "../../src/coordination/client/client.js";
import { toSpec } from "../../src/schedules/schedule-options.js";
import { propose } from "../../src/schedules/schedules-host.js";
import { timetable } from "../../src/schedules/timetable/timetable.js";
import { logbook, World } from "../tree/node/kit.js";

const task = { type: "report" };
const specOf = (cron: string): Promise<ScheduleSpec> =>
  toSpec("report", { cron, task }, { nowMs: 0, workflows: undefined, group: "default" });

async function startRoot() {
  const world = new World();
  const { logger } = logbook();
  const shop = world.node({
    path: "shop",
    logger,
    ...hosting(memoryLog({ clock: world.clock })),
  });
  await world.settle(shop.start());
  return {
    world,
    shop,
    declare: (name: string, cron: string, timeZone = "UTC") =>
      world.settle(schedules(shop).declare(name, { cron, timeZone, task })),
  };
}

test.each([
  ["0/15 * * * *", "0-59/15 * * * *"],
  ["5/20,7 1/6 2/10 JAN/3 *", "5-59/20,7 1-23/6 2-31/10 JAN-12/3 *"],
  ["0 0 * * MON/2", "0 0 * * MON-6/2"],
  ["0 0 * * 7/2", "0 0 * * 7-7/2"],
  ["0 0/5 14 * * ?", "0 0-59/5 14 * * ?"],
  ["0 0 0 1 1 * 2030/2", "0 0 0 1 1 * 2030-9999/2"],
  ["*/15 10-20/5 * * MON-FRI/2", "*/15 10-20/5 * * MON-FRI/2"],
])("%s is stored as %s, which croner's strict syntax reads", async (cron, stored) => {
  expect((await specOf(cron)).timing).toEqual({ cron: stored, timeZone: "UTC" });
  const times = (pattern: string, sloppyRanges: boolean): readonly Date[] =>
    new Cron(pattern, { sloppyRanges, utcOffset: 0 }).nextRuns(12, new Date(0));
  expect(times(stored, false)).toEqual(times(cron, true));
});

test.each(["60/5 * * * *", "0/0 * * * *", "0 0 0/2 * *", "/5 * * * *"])("%s is rejected", async (cron) => {
  await expect(specOf(cron)).rejects.toMatchObject({ option: "cron", value: cron });
});

test.each([
  ["0/15 * * * ? *", "0/15 * * * *"],
  ["0 18 ? * MON-FRI *", "0 18 * * MON-FRI"],
  ["0 12 1 * ? 2031", "0 0 12 1 * * 2031"],
])("AWS's %s is rejected with its translation, %s", async (cron, translation) => {
  await expect(specOf(cron)).rejects.toThrow(`write "${translation}"`);
  expect(timetable.warnings((await specOf(translation)).timing)).toEqual([]);
});

test.each([
  ["0 12 * * ? *", /second 0, minute 12, hour \*.*AWS reads minute 0, hour 12: write "0 12 \* \* \*"/],
  ["0 8 ? * 2-6 *", /write "0 8 \* \* MON-FRI"/],
  ["0 0 9 ? * 2-6", /read as TUE-SAT, but Quartz reads MON-FRI/],
  ["0 0 9 ? * 6#3 *", /read as SAT#3, but Quartz reads FRI#3/],
])("the warning for %s gives both readings", (cron, warning) => {
  expect(timetable.warnings({ cron, timeZone: "UTC" })).toEqual([expect.stringMatching(warning)]);
});

test.each(["0 12 * * * *", "0 0 12 * * ?", "0 0 9 ? * MON#2", "0 0 9 ? * 0-4", "0 0 9 * * 2", "0 9 ? * 2", "@daily"])(
  "%s gets no warning",
  (cron) => expect(timetable.warnings({ cron, timeZone: "UTC" })).toEqual([]),
);

test.each(["0 12 * * ? *", "0 0 9 ? * 2-6"])(
  "a new schedule with %s is rejected, and a stored one goes on",
  async (cron) => {
    const { declare, world, shop } = await startRoot();
    await expect(declare("a", cron)).rejects.toMatchObject({ option: "cron", value: cron });
    await world.settle(
      propose(clientOf(shop, undefined), {
        type: "schedule.declare",
        name: "a",
        spec: await specOf(cron),
        isPaused: false,
      }),
    );
    expect((await declare("a", cron)).timing).toEqual({ cron, timeZone: "UTC" });
    await expect(declare("a", "0 13 * * ? *")).rejects.toMatchObject({ option: "cron" });
  },
);

test("a new schedule with an ambiguous abbreviation is rejected with the zone that it would get", async () => {
  const { declare, world, shop } = await startRoot();
  for (const timeZone of ["ACT", "ART", "AST", "BST", "bst", "CST", "ECT", "IST", "MIT", "NST", "PST", "SST"]) {
    const error = await declare("a", "0 9 * * *", timeZone).catch((thrown: unknown) => thrown);
    const actual = /is read as ([\w/]+)/.exec(String(error))?.[1] ?? "";
    const resolve = (name: string): string => Intl.DateTimeFormat("en", { timeZone: name }).resolvedOptions().timeZone;
    expect([error, resolve(actual)]).toMatchObject([{ option: "timeZone" }, resolve(timeZone)]);
  }
  expect(await world.settle(schedules(shop).list())).toEqual([]);
});

test("other short names are accepted, unless they lack the expected daylight saving time", async () => {
  const { declare } = await startRoot();
  for (const timeZone of ["UTC", "GMT", "CET", "JST", "EST5EDT"]) await declare(timeZone, "0 9 * * *", timeZone);
  for (const timeZone of ["EST", "MST"])
    await expect(declare(timeZone, "0 9 * * *", timeZone)).rejects.toMatchObject({ option: "timeZone" });
});

test("a schedule that is stored with an abbreviation can be declared again", async () => {
  const { declare, world, shop } = await startRoot();
  const spec = { ...(await specOf("0 9 * * *")), timing: { cron: "0 9 * * *", timeZone: "BST" } };
  await world.settle(
    propose(clientOf(shop, undefined), { type: "schedule.declare", name: "a", spec, isPaused: false }),
  );
  const stored = await world.settle(schedules(shop).get("a"));
  expect(await declare("a", "0 9 * * *", "BST")).toEqual(stored);
  expect((await declare("a", "0 10 * * *", "BST")).timing).toEqual({ cron: "0 10 * * *", timeZone: "BST" });
  await expect(declare("a", "0 9 * * *", "IST")).rejects.toMatchObject({ option: "timeZone" });
  await declare("a", "0 9 * * *", "Europe/London");
  await expect(declare("a", "0 9 * * *", "BST")).rejects.toMatchObject({ option: "timeZone" });
});
