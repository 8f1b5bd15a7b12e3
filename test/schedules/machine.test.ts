/** The machine beside the real tasks machine, with the test as clock and as dispatcher. */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { type ScheduleSpec, SCHEDULES } from "../../machines/schedules/requests.js";
import { MachineHost } from "./machine-host.js";

const HOUR = 3_600_000;
const POLICIES = { overlap: "allow", missed: "latest", graceMs: 60_000 } as const;
const TASK = { kind: "task", name: "report", wish: { id: "", type: "report" } } as const;
const WORKFLOW = { kind: "workflow", name: "billing", group: "default", run: "{}" } as const;

function declare(host: MachineHost, name: string, spec: Partial<ScheduleSpec>): void {
  const whole = { timing: { everyMs: HOUR }, target: TASK, ...POLICIES, ...spec };
  host.decide({ type: "schedule.declare", name, spec: whole, isPaused: false });
}

describe("daylight saving", () => {
  test.each([
    ["Europe/Berlin", "30 2 * * *", "2027-03-27T12:00Z", 48, ["03-28T01:00", "03-29T00:30"]],
    ["Europe/Berlin", "30 2 * * *", "2027-10-30T12:00Z", 48, ["10-31T00:30", "11-01T01:30"]],
    ["Europe/Berlin", "30 2,14 * * *", "2027-10-30T18:00Z", 24, ["10-31T00:30", "10-31T13:30"]],
    ["Europe/Berlin", "30 2,14 * * *", "2027-03-27T18:00Z", 24, ["03-28T01:00", "03-28T12:30"]],
    ["Europe/Berlin", "0 * * * *", "2027-10-30T23:30Z", 3, ["10-31T00:00", "10-31T01:00", "10-31T02:00"]],
    ["Europe/Berlin", "0 * * * *", "2027-03-27T23:30Z", 3, ["03-28T00:00", "03-28T01:00", "03-28T02:00"]],
    ["America/New_York", "30 1 * * *", "2027-11-06T12:00Z", 48, ["11-07T05:30", "11-08T06:30"]],
    ["America/Santiago", "0 0 * * *", "2024-09-07T12:00Z", 48, ["09-08T04:00", "09-09T03:00"]],
    ["Australia/Lord_Howe", "45 1 * * *", "2027-04-03T00:00Z", 48, ["04-03T14:45", "04-04T15:15"]],
  ])("%s %s from %s fires each tick once, with a new root every 10 minutes", (timeZone, cron, from, hours, ticks) => {
    const host = new MachineHost(Date.parse(from));
    for (let step = 0; step < hours * 6; step++) {
      declare(host, "report", { timing: { cron, timeZone } });
      host.advance(HOUR / 6);
      host.changeRoot();
    }
    expect(host.createdTasks.map((id) => id.slice("report@2027-".length, -":00Z".length))).toEqual(ticks);
  });

  test("an outage across the repeated hour fires the tick of that day once", () => {
    const host = new MachineHost(Date.parse("2027-10-29T12:00Z"));
    declare(host, "report", { timing: { cron: "30 2 * * *", timeZone: "Europe/Berlin" } });
    host.changeRoot(Date.parse("2027-10-31T01:40Z") - host.nowMs);
    host.advance(12 * HOUR);
    expect(host.createdTasks).toEqual(["report@2027-10-31T00:30:00Z"]);
  });
});

test.each([
  ["allow", ["10:00", "10:20", "10:40"]],
  ["skip", ["10:40"]],
] as const)('missed: "latest" drops no tick within graceMs that overlap: %s can run', (overlap, ticks) => {
  const host = new MachineHost(Date.parse("2027-01-01T00:00:05Z"));
  declare(host, "report", { timing: { everyMs: 20_000 }, overlap });
  host.changeRoot(Date.parse("2027-01-01T00:10:50Z") - host.nowMs);
  host.advance(1_000);
  expect(host.createdTasks.map((id) => id.slice(-"00:00Z".length, -1))).toEqual(ticks);
});

test("idle schedules share one timer, and an unchanged declaration writes nothing", () => {
  const host = new MachineHost(0);
  for (let index = 0; index < 1_000; index++) declare(host, `tenant-${index}`, {});
  const { writes } = host;
  declare(host, "tenant-1", {});
  host.advance(HOUR - 1);
  expect({ timers: host.timers, writes: host.writes }).toEqual({ timers: 1, writes });
  host.advance(1);
  expect(new Set(host.createdTasks).size).toBe(1_000);
});

test("a yearly schedule fires on time", () => {
  const host = new MachineHost(Date.parse("2027-01-02T00:00Z"));
  declare(host, "report", { timing: { cron: "@yearly", timeZone: "UTC" } });
  host.advance(364 * 24 * HOUR - 1);
  expect(host.createdTasks).toEqual([]);
  host.advance(1);
  expect(host.createdTasks).toEqual(["report@2028-01-01T00:00:00Z"]);
});

describe("a dispatcher that does not report", () => {
  function stalled() {
    const host = new MachineHost(0);
    for (const lease of ["1", "2"]) host.decide({ type: "dispatcher.join", group: "default" }, lease);
    declare(host, "billing", { target: WORKFLOW });
    host.advance(HOUR + 31_000);
    const [first, second] = host.deliveries;
    if (first === undefined || second === undefined) throw new Error("the tick was not delivered twice");
    const report = ({ token, work }: typeof first, outcome: object) =>
      host.decide({ type: "delivery.report", name: "billing", token, tick: work.tick, outcome } as never);
    return { host, first, second, report };
  }

  test("is dropped, and another gets the same tick", () => {
    const { host, first, second } = stalled();
    expect([first.lease, second.lease]).toEqual(["1", "2"]);
    expect(second.work.tick).toEqual(first.work.tick);
    expect(host.notices).toContainEqual({ lease: "1", content: { type: "dispatcher.dropped" } });
  });

  test("may delete its run only once no delivery can start a run with that id", () => {
    const { host, first, second, report } = stalled();
    const late = () => report(first, { type: "created", createdMs: 1 });
    expect(late()).toMatchObject({ isObsolete: false });
    report(second, { type: "created", createdMs: 2 });
    expect(late()).toMatchObject({ isObsolete: false });
    const start = host.deliveries[2] as typeof first;
    expect(start.work).toMatchObject({ phase: "start", createdMs: 2 });
    report(start, { type: "started" });
    expect(late()).toMatchObject({ isObsolete: true });
    expect(host.deliveries).toHaveLength(3);
  });
});

describe("stored rows", () => {
  /** Written by the first release with schedules. Never regenerate it: add a file for each new format. */
  const FORMAT_1 = readFileSync(new URL("format-1.json", import.meta.url), "utf8");

  test("of format 1 open, and their schedules continue", () => {
    const host = MachineHost.from(FORMAT_1);
    expect(host.decide({ type: "schedule.list", prefix: "", after: "", limit: 10 })).toMatchObject({
      schedules: [
        { name: "billing", target: { kind: "workflow", name: "billing" }, starting: ["billing@2027-01-01T01:00:00Z"] },
        { name: "paused", isPaused: true },
        { name: "report", timing: { cron: "0 2 * * *", timeZone: "Europe/Berlin" }, recent: [{ outcome: "started" }] },
      ],
    });
    host.advance(24 * HOUR);
    expect(host.createdTasks).toEqual(["report@2027-01-02T01:00:00Z"]);
    host.decide({ type: "dispatcher.join", group: "default" }, "9");
    host.advance(1);
    expect(host.deliveries).toMatchObject([{ lease: "9", work: { phase: "start", createdMs: 7 } }]);
  });

  test("of format 2 open, and every new spec is stored in it", () => {
    const host = MachineHost.from(readFileSync(new URL("format-2.json", import.meta.url), "utf8"));
    host.advance(HOUR);
    const [id = ""] = host.createdTasks;
    expect(host.tables.get("tasks.tasks", id)).toContainEqual(expect.objectContaining({ fairKey: "a" }));
    declare(host, "plain", {});
    declare(host, "fair", { target: { ...TASK, wish: { ...TASK.wish, fairKey: "b" } } });
    const specs = ["plain", "fair"].map((name) => host.tables.get(`${SCHEDULES}.specs`, name));
    expect(specs).toMatchObject([{ format: 2 }, { format: 2 }]);
  });

  test("with a time zone that this root lacks show the problem, and hold up no other schedule", () => {
    const host = MachineHost.from(FORMAT_1.replace("Europe/Berlin", "Mars/Olympus"));
    declare(host, "other", { timing: { cron: "0 1 * * *", timeZone: "UTC" } });
    host.advance(24 * HOUR);
    expect(host.createdTasks).toEqual(["other@2027-01-02T01:00:00Z"]);
    expect(JSON.stringify(host.decide({ type: "schedule.get", name: "report" }))).toContain("cannot compute");
  });

  test("of a later format are neither fired nor changed", () => {
    const host = MachineHost.from(FORMAT_1.replaceAll('"format": 1', '"format": 2'));
    const rows = () =>
      ["specs", "states", "deliveries"].map((table) => [...host.tables.entries(`${SCHEDULES}.${table}`)]);
    const before = rows();
    host.advance(25 * HOUR);
    expect(host.decide({ type: "schedule.remove", name: "report" })).toMatchObject({ code: "ROOT_TOO_OLD" });
    expect(host.createdTasks).toEqual([]);
    expect(rows()).toEqual(before);
  });
});
