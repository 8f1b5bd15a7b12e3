/** Trouble with schedules and with the task queue shows in the root's log, in metrics and in `doctor`. */
import { expect, test } from "vitest";
import { memoryLog } from "../../../src/index.js";
import { clientOf } from "../../../src/coordination/client/client.js";
import { toSpec } from "../../../src/schedules/schedule-options.js";
import { propose } from "../../../src/schedules/schedules-host.js";
import { prometheusMetrics } from "../../../src/prometheus.js";
import { hosting, type HostingOptions, schedules, tasks } from "../../../src/services.js";
import { workflows } from "../../../src/workflows.js";
import { logbook, World } from "../../tree/node/kit.js";
import { findings, limitFindings } from "../../support/findings.js";

const task = { type: "dump" };

async function watchedRoot(options: HostingOptions = {}) {
  const world = new World();
  const { lines, logger } = logbook();
  const telemetry = prometheusMetrics();
  const shop = world.node({ path: "shop", logger, telemetry, ...hosting(memoryLog({ clock: world.clock }), options) });
  await world.settle(shop.start());
  // Intervals count from 1970, so begin just after a full minute.
  await world.run(60_010 - (world.clock.wallNow() % 60_000));
  return {
    world,
    shop,
    logged: (name: string) => lines.filter(({ event }) => event === name),
    metric: async (series: string): Promise<number> =>
      parseFloat((await world.settle(telemetry.text())).split(`\nfractal_tree_${series} `)[1] ?? ""),
    doctor: async (): Promise<readonly string[]> => {
      const all = await world.settle(Promise.all([limitFindings(shop), findings(shop, "schedules")]));
      return all.flat().map(({ status, found, cure = "" }) => `${status} ${found} ${cure}`.trim());
    },
  };
}

test("ticks that overlap are all counted, and logged once a minute", async () => {
  const { world, shop, logged, metric, doctor } = await watchedRoot();
  const overlapped = 'schedule_ticks_total{node="shop",name="dump",outcome="overlapped"}';
  await world.settle(schedules(shop).declare("dump", { everyMs: 10_000, overlap: "skip", task }));
  await world.run(15_000);
  expect([await metric(overlapped), await doctor()]).toEqual([0, ["ok 1 schedule; 0 paused"]]);
  await world.run(80_000);
  expect(await metric(overlapped)).toBe(8);
  expect(logged("schedule.dropped")).toMatchObject([
    { schedule: "dump", outcome: "overlapped", suppressed: 0 },
    { schedule: "dump", outcome: "overlapped", suppressed: 5 },
  ]);
  expect(await doctor()).toEqual([expect.stringMatching(/^warn 1 schedule has dropped.* dump: .*has not ended/)]);
  await world.settle(tasks(shop).work({ dump: () => {} }));
  await world.run(60_000);
  expect(await doctor()).toEqual(["ok 1 schedule; 0 paused"]);
});

test("many schedules that drop ticks cause a bounded number of lines", async () => {
  const { world, shop, logged, doctor } = await watchedRoot();
  const declare = (_: unknown, n: number) =>
    schedules(shop).declare(`s${n}`, { everyMs: 1_000, overlap: "skip", task });
  await world.settle(Promise.all(Array.from({ length: 30 }, declare)));
  await world.run(3_500);
  expect(logged("schedule.dropped")).toHaveLength(20);
  expect((await doctor()).join().match(/30 schedules|was dropped/g)).toHaveLength(6);
});

test("a full queue is reported, and so are the schedule that it blocks and the ticks that are missed", async () => {
  const { world, shop, logged, metric, doctor } = await watchedRoot({ tasks: { tasksMax: 5 } });
  const create = async (count: number): Promise<void> => {
    await world.settle(Promise.all(Array.from({ length: count }, () => tasks(shop).create(task))));
    await world.run(2_000);
  };
  await create(3);
  expect([logged("tasks.nearlyFull"), await doctor()]).toEqual([[], []]);
  await create(1);
  await create(1);
  expect(logged("tasks.nearlyFull")).toMatchObject([{ unfinished: 4, tasksMax: 5 }]);
  expect(await metric('tasks_unfinished{node="shop"}')).toBe(5);
  expect(await metric('tasks_unfinished_max{node="shop"}')).toBe(5);

  await world.settle(schedules(shop).declare("dump", { everyMs: 1_000, graceMs: 2_000, task }));
  await world.run(10_000);
  expect(logged("schedule.blocked")).toMatchObject([{ schedule: "dump" }]);
  expect(logged("schedule.dropped")).toMatchObject([{ schedule: "dump", outcome: "missed" }]);
  expect(await metric('schedules{node="shop",state="blocked"}')).toBe(1);
  expect(await doctor()).toEqual([
    expect.stringMatching(/^warn .*is full: 5 of at most 5 tasks.*tasksMax/),
    expect.stringMatching(/^warn 1 blocked schedule dump: .*tasksMax/),
    expect.stringMatching(/^warn .* dump: .*graceMs/),
  ]);
});

test("a workflow schedule that no process can start is reported until it is paused", async () => {
  const { world, shop, logged, metric, doctor } = await watchedRoot();
  const app = world.client({ name: "app" });
  await world.settle(app.ready());
  const timetable = schedules(app, { workflows: workflows(app, { executors: { bill: () => 1 } }) });
  await world.settle(timetable.declare("bill", { everyMs: 60_000, workflow: [{ id: "bill" }] }));
  await world.settle(app[Symbol.asyncDispose]() as Promise<void>);
  await world.run(90_000);
  expect(logged("schedule.blocked")).toMatchObject([{ schedule: "bill" }]);
  expect(await metric('schedules_longest_delay_seconds{node="shop"}')).toBeGreaterThanOrEqual(30);
  expect(await doctor()).toEqual([expect.stringContaining("bill: no running process")]);
  await world.settle(schedules(shop).pause("bill"));
  expect(await metric('schedules{node="shop",state="paused"}')).toBe(1);
  expect(await doctor()).toEqual([expect.stringMatching(/^warn 1 paused schedule /)]);
});

test("doctor names a stored schedule that is easily misread", async () => {
  const { world, shop, doctor } = await watchedRoot();
  const spec = await toSpec(
    "noon",
    { cron: "0 12 * * ? *", task },
    { nowMs: 0, workflows: undefined, group: "default" },
  );
  await world.settle(propose(clientOf(shop), { type: "schedule.declare", name: "noon", spec, isPaused: false }));
  expect(await doctor()).toEqual([expect.stringMatching(/^warn .* noon: .*AWS/)]);
});

const HOURLY = { max: 1, perMs: 3_600_000 };

test.each([
  ["older tasks wait", [HOURLY, HOURLY, { max: 100, perMs: 1_000 }], 2, /100 starts in 1 s.* keep 1 starts in 1 h/],
  ["an old start still counts", [HOURLY, { max: 1, perMs: 1_000 }], 1, /1 earlier starts .* 1 h/],
  ["the rate is unchanged", [HOURLY, HOURLY, HOURLY], 0, /^$/],
  ["the rate is lowered", [{ max: 1, perMs: 60_000 }, { max: 1, perMs: 60_000 }, HOURLY], 0, /^$/],
])("the report of an old rate when %s", async (_, rates, waiting, finding) => {
  const { world, shop, logged, metric, doctor } = await watchedRoot();
  await world.settle(tasks(shop).work({ sync: () => {} }));
  for (const rateLimit of rates) await world.settle(tasks(shop).create({ type: "sync", rateLimit }));
  await world.run(2_000);
  expect(logged("tasks.oldRate")).toMatchObject(waiting === 0 ? [] : [{ key: "sync", waiting }]);
  expect(await metric('tasks_behind_old_rate{node="shop"}')).toBe(waiting);
  expect((await doctor()).join()).toMatch(finding);
});
