import type { RunningTask } from "../../../src/services.js";
import { LONG_UNIT_MS, overrun, type Scenario } from "./scenario.js";

export const SCHEDULE_SCENARIOS: readonly Scenario[] = [
  {
    name: "a schedule fires at its interval, and misses no tick",
    covers: "ScheduleOptions.everyMs SchedulePolicies.missed SchedulePolicies.graceMs",
    expected: true,
    setUp: (stage) => {
      const everyMs = 5 * stage.unit;
      let ticks = 0;
      const start = async () => {
        const { schedules } = stage.app;
        await schedules.declare("interval", { everyMs, task: { type: "tick" }, missed: "all", graceMs: stage.unit });
        await stage.elapse(16);
        return async () => {
          if (ticks >= 3) await schedules.pause("interval");
          return ticks >= 3;
        };
      };
      return { tasks: { tick: () => void ticks++ }, start };
    },
  },
  {
    name: "a cron schedule fires in its time zone",
    covers: "ScheduleOptions.cron ScheduleOptions.timeZone",
    expected: [true, "21:00"],
    setUp: (stage) => {
      let hasFired = false;
      const start = async () => {
        const { schedules } = stage.app;
        const cron = stage.unit === LONG_UNIT_MS ? "0 0 * * *" : "*/2 * * * * *";
        await schedules.declare("often", { cron, timeZone: "Asia/Kolkata", task: { type: "cron" } });
        const nightly = { cron: "30 2 * * *", timeZone: "Asia/Kolkata", task: { type: "cron" } };
        const [nextMs = 0] = (await schedules.declare("nightly", nightly)).nextTimesMs;
        return () => [hasFired, new Date(nextMs).toISOString().slice(11, 16)];
      };
      return { tasks: { cron: () => void (hasFired = true) }, start };
    },
  },
  {
    name: "a tick replaces the slow task of the tick before",
    covers: "SchedulePolicies.overlap",
    expected: "cancelled",
    setUp: (stage) => {
      let first: string | undefined;
      const overlapping = async ({ id, signal }: RunningTask): Promise<void> => {
        if (first !== undefined) return void (await stage.app.schedules.pause("overlapping"));
        first = id;
        await overrun(stage, signal);
      };
      const start = async () => {
        const options = { everyMs: 5 * stage.unit, task: { type: "overlapping" }, overlap: "replace" } as const;
        await stage.app.schedules.declare("overlapping", options);
        return async () => first && (await stage.app.tasks.get(first))?.state;
      };
      return { tasks: { overlapping }, start };
    },
  },
];
