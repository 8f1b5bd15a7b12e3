/** Schedules, signals, bulk actions, paused task types and failed undo steps, in a real browser. */
import { expect, test } from "vitest";
import { HandlerError } from "../../../src/index.js";
import { schedules, tasks } from "../../../src/services.js";
import { workflows, type Workflows } from "../../../src/workflows.js";
import { Stage } from "./stage.js";

const DAY = 86_400_000;
const stage = new Stage();
const broken = new Set(["email", "refund"]);

function unlessBroken(name: string): void {
  if (broken.has(name)) throw new HandlerError("DOWN", { message: `the ${name} provider is down`, retryable: false });
}

let made: Workflows | undefined;
function flows(): Workflows {
  const ship = (): never => {
    throw new HandlerError("OUT_OF_STOCK", { message: "out of stock", retryable: false });
  };
  const executors = { pay: () => "paid", refund: () => unlessBroken("refund"), ship };
  return (made ??= workflows(stage.node("shop.orders"), { executors }));
}

const press = (label: string, within = "main") =>
  stage.press(stage.page.locator(within).getByRole("button", { name: label, exact: true }).first());

async function act(label: string, within?: string): Promise<string> {
  await press(label, within);
  return stage.confirm();
}

test("tasks: the newest come first, a type is paused, and a filter is retried or cancelled in bulk", async () => {
  const board = tasks(stage.node("shop.orders"));
  await board.work({ email: () => unlessBroken("email") }, { slots: 4 });
  for (let number = 1; number <= 30; number++) await board.create({ id: `email-${number}`, type: "email" });
  for (const id of ["print-1", "print-2"]) await board.create({ id, type: "print" });
  await stage.open("tasks");
  await stage.sees(/print-2.*print-1.*email-30/s, "Tasks, newest first");
  await stage.open("tasks?state=dead&type=email");
  await stage.sees(/Dead\s+30/);
  expect(await act("Pause")).toBe("task type email is paused");
  broken.delete("email");
  expect(await act("Retry all")).toBe("30 tasks queued again");
  await stage.open("tasks");
  await stage.sees(/email.*ada/s, "Paused task types");
  await stage.sees(/Waiting\s+32/);
  await stage.look("paused-type");
  expect(await act("Resume")).toBe("task type email is resumed");
  await stage.sees(/Completed\s+30/);
  await stage.open("tasks?type=print");
  expect(await act("Cancel all")).toBe("2 tasks cancelled");
});

test("a task shows the names of its latest checkpoints", async () => {
  const board = tasks(stage.node("shop.orders"));
  await using worker = await board.work({}, { types: ["import"] });
  await board.create({ id: "import-1", type: "import" });
  await using claim = await worker.next();
  for (let page = 1; page <= 102; page++) await claim.checkpoint(`page ${page}`, () => page);
  expect((await board.explain("import-1")).checkpoints).toHaveLength(102);
  await stage.open("task/import-1");
  await stage.sees(/Checkpoints\s+\(2 earlier\), page 3, page 4, .*page 102/);
  await claim.complete();
});

test("a run shows its version and deadline, takes a signal, and retries a failed undo", async () => {
  await flows().define({
    name: "order",
    steps: [
      { id: "pay", undo: "refund" },
      { id: "decision", firstOf: ["approved", "rejected"], timeoutMs: DAY, dependencies: ["pay"] },
      { id: "ship", when: { decision: "approved" } },
    ],
  });
  for (const id of ["order-1", "order-2", "order-3"])
    await flows().start("order", { id, context: { password: "hunter2" } });
  await stage.open("run/order-1");
  await stage.sees(/order v1.*Deadline.*\(in 24 h\).*Definition version\s+1.*"password": "\[hidden\]"/s);
  await press("Send signal");
  await stage.page.getByLabel("Value, as JSON").fill("{ limit: 5 }");
  await stage.page.locator("dialog .primary").click();
  expect(await stage.page.locator("dialog .notice").innerText()).toContain("must be JSON");
  await stage.page.getByLabel("Value, as JSON").fill('{ "limit": 5 }');
  await stage.look("signal");
  expect(await stage.confirm()).toBe("signal approved was sent to run order-1");
  await stage.sees(/Undo failed.*pay\[undo\]/s);
  expect((await flows().get("order-1")).steps["decision"]?.result).toEqual({ signal: "approved", value: { limit: 5 } });
  await stage.open("run/order-1?step=pay[undo]");
  await stage.sees(/undo of pay.*the refund provider is down/s, "Selected step");
  await stage.look("failed-undo");
  await stage.open("workflows");
  await stage.sees(/order-3.*until.*in 24 h.*order-1.*Undo failed/s, "Runs");
  await stage.look("waiting-runs");
  broken.delete("refund");
  expect(await act("Retry undo")).toBe("the failed undo step of run order-1 runs again");
  await stage.sees("Undo completed");
  await stage.open("workflows?waitsFor=signal:approved");
  expect(await act("Cancel all")).toBe("2 runs cancelled");
});

test("the dialog of a retry names the steps that may take effect twice", async () => {
  await flows().run([{ id: "pay" }], { id: "paid" });
  await stage.open("run/paid?step=pay");
  await press("Retry");
  expect(await stage.page.locator("dialog .why").innerText()).toBe("1 step may take effect twice: pay");
  expect(await stage.confirm()).toContain("may take effect twice: pay");
});

test("the dialog of a retry offers to keep the keys", async () => {
  const steps = [
    { id: "missing", signal: "never", timeoutMs: 1 },
    { id: "pay", dependencies: ["missing"], trigger: "all_done" },
  ] as const;
  await expect(flows().run(steps, { id: "half-paid" })).rejects.toThrow("missing");
  await stage.open("run/half-paid");
  await press("Retry");
  await stage.page.locator("dialog input[name=keepKeys]").check();
  expect(await stage.confirm()).toContain("the idempotency key is kept for 1 step: pay");
});

test("schedules are listed with their next times, and can be paused, resumed and run", async () => {
  const timetable = schedules(stage.node("shop.orders"), { workflows: flows() });
  await timetable.declare("monthly-billing", { cron: "0 6 1 * *", workflow: [{ id: "pay" }], overlap: "skip" });
  await timetable.declare("nightly-report", { cron: "30 2 * * *", timeZone: "Europe/Berlin", task: { type: "email" } });
  await timetable.declare("stock-sync", { everyMs: 900_000, task: { type: "email" } });
  await stage.open("schedules");
  await stage.sees(/monthly-billing.*30 2 \* \* \* \(Europe\/Berlin\).*task email.*\(in .*every 15 min/s, "Schedules");
  expect(await act("Run now")).toMatch(/^schedule monthly-billing has started monthly-billing@manual/);
  expect(await act("Pause", "tr:has-text('stock-sync')")).toBe("schedule stock-sync is paused");
  await stage.sees(/Started.*Paused/s, "Schedules");
  await stage.look("schedules");
  expect(await act("Resume")).toContain("its next tick is at");
  await stage.open("schedules?q=night");
  await stage.sees(/^(?!.*billing).*nightly-report/s, "Schedules");
  await stage.open("incidents");
  await stage.sees(/schedule stock-sync is paused/);
});
