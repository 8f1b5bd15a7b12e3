// In a test with plain awaits, a year passes: a subscription renews on the 17th of each month, a failing charge is retried hours later, and a nightly schedule fires 365 times, each at its own time and with real I/O.
import { appendFile, readFile } from "node:fs/promises";
import * as ft from "fractal-tree/app";
import * as testing from "fractal-tree/testing";
import { assign, setup } from "xstate";
import { compare, need, quiet } from "./additions-kit.js";
import { scratchFolder, sleep, verdict, within } from "./kit.js";

need("fractal-tree/testing or fractal-tree/app", { ...testing, ...ft }, "testApp", "stepTimeMs");
const [HOUR, DAY, startAt] = [3_600_000, 86_400_000, "2027-01-17T10:00:00Z"];
const minuteOf = (ms: number) => new Date(ms).toISOString().slice(0, 16);
const monthAfter = (ms: number) => new Date(ms).setUTCMonth(new Date(ms).getUTCMonth() + 1);

const charge = ft.task("charge", ft.operation<number, void>(), {
  retry: { maxAttempts: 3, initialDelayMs: 6 * HOUR, maxDelayMs: DAY, jitter: 0 },
});
const report = ft.task("report", ft.operation<null, void>());
const machine = setup({
  types: { context: {} as { renewsAtMs: number; paidAtMs: number[] } },
  actors: { charge: ft.fromTask(charge) },
  delays: { periodEnd: ({ context }) => context.renewsAtMs - ft.stepTimeMs() },
  actions: {
    renew: assign(({ context }) => ({
      renewsAtMs: monthAfter(context.renewsAtMs),
      paidAtMs: [...context.paidAtMs, ft.stepTimeMs()],
    })),
  },
}).createMachine({
  context: () => ({ renewsAtMs: monthAfter(ft.stepTimeMs()), paidAtMs: [] }),
  initial: "active",
  states: {
    active: { after: { periodEnd: "charging" } },
    charging: {
      invoke: {
        src: "charge",
        input: ({ context }) => context.renewsAtMs,
        onDone: { target: "active", actions: "renew" },
        onError: "lapsed",
      },
    },
    lapsed: {},
  },
});
const subscription = ft.actorKind("subscription", machine, { history: { keepMs: 400 * DAY } });

const folder = scratchFolder();
const note = (file: string, after = "") =>
  sleep(2).then(() => appendFile(`${folder}/${file}`, `${minuteOf(app.nowMs)}${after}\n`));
const lines = async (file: string) =>
  (await readFile(`${folder}/${file}`, "utf8").catch(() => "")).split("\n").slice(0, -1);
const tasks = {
  ...report.handler(({ meta }) => note("reports", ` ${meta?.["scheduledAt"]}`)),
  ...charge.handler(async ({ input, attempt }) => {
    await note("charges");
    if (new Date(input).getUTCMonth() === 2 && attempt < 3) throw new Error("the bank is down");
  }),
};
const schedules = { nightly: { cron: "30 2 * * *", timeZone: "Europe/Berlin", task: report, input: null } };
const app = await testing.testApp({
  name: "shop",
  storage: undefined,
  actors: [subscription],
  tasks,
  schedules,
  logger: quiet,
  startAt,
});
const subscriptions = app.actors.of(subscription);
await subscriptions.create("ada");
if ((await within(50_000, app.pass(365 * DAY + HOUR))) === "late")
  verdict(false, `after 50 s, the date is only ${minuteOf(app.nowMs)}`);

const { value, context } = (await subscriptions.get("ada"))!;
const recordedMs = (await subscriptions.history("ada"))
  .filter(({ source }) => source === "invocation")
  .map(({ atMs }) => atMs);
const reports = await lines("reports");
const [nights, offTime] = [
  new Set(reports.map((line) => line.slice(0, 10))).size,
  reports.filter((line) => line.slice(0, 16) !== line.slice(17, 33)).length,
];
const renewals = Array.from({ length: 12 }, (_, at) => minuteOf(Date.UTC(2027, at + 1, 17, 10)));
const [second, third] = ["2027-03-17T16:00", "2027-03-18T04:00"];
const saw = {
  now: app.nowMs,
  value,
  reports: reports.length,
  nights,
  offTime,
  charges: await lines("charges"),
  paid: context.paidAtMs.map(minuteOf),
  recordedMs,
};
await app.stop();
compare(saw, {
  now: Date.parse(startAt) + 365 * DAY + HOUR,
  value: "active",
  reports: 365,
  nights: 365,
  offTime: 0,
  charges: [...renewals, second, third].sort(),
  paid: renewals.with(1, third),
  recordedMs: context.paidAtMs,
});
