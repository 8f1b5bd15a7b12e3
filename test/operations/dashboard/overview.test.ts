/** An operator who has read nothing starts at the overview, in a window of 1,280 by 720 pixels. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { App } from "../../../src/app.js";
import { dashboard } from "../../../src/dashboard.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { SCREENSHOTS, Stage } from "./stage.js";
import { crashChild, growQueue, keepBusy, placeOrder, startWebShop, visitor } from "./web-shop.js";

/** The browser's. */
declare const IntersectionObserver: new (
  report: (entries: readonly { readonly intersectionRatio: number }[]) => void,
) => { observe(element: unknown): void };

const stage = new Stage();

async function show(app: App): Promise<AsyncDisposable> {
  const server = await dashboard(app.node, { allowActions: true, authorize: () => ({ who: "ada" }) }).listen();
  stage.url = server.url.replace(/#.*/, "");
  await stage.page.setViewportSize({ width: 1280, height: 720 });
  await stage.page.goto(server.url);
  return server;
}

async function causeTrouble(app: App): Promise<void> {
  await Promise.all([
    placeOrder(app, "o-1", null),
    placeOrder(app, "o-2", "card"),
    placeOrder(app, "o-3", "stock"),
    placeOrder(app, "o-4", "label"),
    app.live.of(visitor).start("ada"),
    crashChild(app, 2),
    growQueue(app, 31),
  ]);
}

/** Clicks the links in turn, from the overview. */
async function click(...links: readonly (string | RegExp)[]): Promise<void> {
  await stage.open("");
  for (const name of links) await stage.page.getByRole("link", { name, exact: true }).first().click();
}

/** Waits until the first match is wholly in the window, and no scrolling parent hides a part of it. */
async function seesWithoutScrolling(selector: string): Promise<void> {
  const shownShare = (element: unknown) =>
    new Promise<number | undefined>((resolve) => {
      new IntersectionObserver(([entry]) => resolve(entry?.intersectionRatio)).observe(element);
    });
  await expect.poll(() => stage.page.locator(selector).first().evaluate(shownShare)).toBeGreaterThan(0.99);
}

const cause = (text: string): string => `main :text("${text}"):visible`;

async function findCauses(): Promise<void> {
  await click("1 paused order actor", "o-4");
  await seesWithoutScrolling(cause("the carrier does not know the postcode"));
  await seesWithoutScrolling('.lit[data-state="labelling"] > rect');
  await stage.look("actor", "light");
  await stage.page.getByRole("link", { name: "Task printLabel" }).click();
  await stage.sees("the carrier does not know the postcode", "Failures");

  await click(/^Child pdf of .* went down 2 times/);
  await seesWithoutScrolling(cause("the font Inter is missing"));
  await stage.look("crashing-child");

  await click("30 limited");
  await seesWithoutScrolling(cause("the rate limit warehouse"));
  await stage.sees("1–25 of 30", "Tasks, newest first");
  await stage.look("growing-queue");
}

test("on a folder, the causes are within three clicks, and counts equal their lists", async () => {
  const folder = await mkdtemp(join(tmpdir(), "dashboard-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await using app = await startWebShop(`file:${folder}`);
  await causeTrouble(app);
  await using _ = await show(app);
  await stage.sees(/Root\s+Synchronized\s+pdf\s+2 restarts in all.*prices.*visitor\s+1 live actor/s, "Tree");
  await checkCharts(app);
  await stage.look("overview-folder");
  await findCauses();

  await click("declined 1", "o-2");
  await seesWithoutScrolling(cause("the card has expired"));
  await stage.look("actor-declined");
  await click("soldOut 1", "o-3");
  await seesWithoutScrolling(cause("article A-7 is out of stock"));
  await stage.page.setViewportSize({ width: 900, height: 600 });
  await seesWithoutScrolling('.lit[data-state="soldOut"] > rect');
  await stage.page.getByRole("button", { name: "Show all" }).click();
  await seesWithoutScrolling(".machine-chart svg");
  await stage.page.setViewportSize({ width: 1280, height: 720 });
  await stage.page.getByRole("link", { name: "Run reserve" }).click();
  await stage.sees(/Run .*article A-7 is out of stock/s);

  await app.workflows.run([{ id: "wait", signal: "go", timeoutMs: 1 }]).catch(() => {});
  await app.tasks.create({ type: "fax" });
  await app.tasks.pause("email");
  for (const link of ["1 failed workflow run", "1 dead task", "1 unrunnable task", "1 paused task type"]) {
    await click(link);
    await expect.poll(() => stage.page.locator("tbody tr").count()).toBe(1);
    await stage.look(link.replaceAll(" ", "-"));
  }

  const waiting = { id: "wait", signal: "approval-by-the-finance-team", timeoutMs: 864_000_000 };
  await app.workflows.start([waiting], { id: crypto.randomUUID() });
  await stage.open("workflows");
  await stage.sees(/Owner.*approval-by-the-finance-team/s, "Runs");
  await stage.look("widest-table");
});

test("the chart of failures is red only while a dead task needs attention", async () => {
  await using app = await startWebShop("memory");
  await placeOrder(app, "o-1", "card");
  await using _ = await show(app);
  const redCharts = () => stage.page.locator(".bar-chart.bad").count();
  await stage.sees("Nothing needs attention");
  await stage.sees(/Failed \(dead\)\s+1\s+all handled/, "Tasks");
  await stage.page.getByRole("slider", { name: "Failed (dead)" }).waitFor();
  expect(await redCharts()).toBe(0);
  await stage.look("overview-handled");

  await placeOrder(app, "o-2", "label");
  await stage.sees("1 dead task", "Needs attention");
  await stage.sees(/Failed \(dead\)\s+2\s+1 handled/, "Tasks");
  await expect.poll(redCharts).toBe(1);
});

test("a task that keeps retrying leads to its failures", async () => {
  await using app = await startWebShop("memory");
  let attempts = 0;
  const fax = () => {
    attempts += 1;
    throw Object.assign(new Error("the line is busy"), { retryAfterMs: attempts < 3 ? 0 : 3_600_000 });
  };
  await app.tasks.work({ fax });
  await app.tasks.create({ id: "fax-1", type: "fax", retry: { maxAttempts: 25 } });
  await using _ = await show(app);
  await click("Task fax-1 of type fax has failed 3 times and keeps retrying");
  await stage.sees("the line is busy", "Failures");
  expect(attempts).toBe(3);
});

test("counts do not wait for the charts, and it is not calm while it cannot look for crashes", async () => {
  await using app = await startWebShop("memory");
  await stage.page.route(/read=taskTrend/, () => {});
  await stage.page.route(/read=incidents/, (route) => route.abort());
  onTestFinished(() => stage.page.unrouteAll());
  await using _ = await show(app);
  await stage.sees(/Completed\s+0\s.*Failed \(dead\)\s+0\s/s, "Tasks");
  await stage.sees("Not up to date", "Needs attention");
  expect(await stage.page.locator("main").innerText()).not.toContain("Nothing needs attention");
});

test(
  "on PostgreSQL, it tells the replicas apart and marks the root",
  SCREENSHOTS ? { timeout: 600_000 } : {},
  async () => {
    await using postgres = await startPostgres(await findPostgres());
    await using first = await startWebShop(postgres.connectionString);
    await using second = await startWebShop(postgres.connectionString);
    if (SCREENSHOTS) await keepBusy([first, second]);
    await causeTrouble(second);
    await using _ = await show(second);
    const rowOf = ({ node }: App) => stage.page.locator(".branch", { hasText: node.path.split(".").at(-1) as string });
    await expect.poll(() => rowOf(first).innerText()).toContain("Root");
    expect(await rowOf(second).innerText()).not.toContain("Root");
    await checkCharts(second);
    await stage.page.setViewportSize({ width: 1280, height: 860 });
    await stage.page.locator("h1").click();
    await stage.look("overview");
    await stage.look("overview-light", "light");
    await stage.page.setViewportSize({ width: 1280, height: 720 });
    await findCauses();
  },
);

/** Reads every bar by keyboard. Together they have all kept tasks. */
async function checkCharts(app: App): Promise<void> {
  const sumOf = async (name: string): Promise<number> => {
    const chart = stage.page.getByRole("slider", { name });
    let sum = 0;
    await chart.press("Home");
    for (let bar = Number(await chart.getAttribute("aria-valuemax")); bar >= 0; bar -= 1) {
      sum += Number(/: (\d+) in /.exec((await chart.getAttribute("aria-valuetext")) ?? "")?.[1]);
      await stage.page.keyboard.press("ArrowRight");
    }
    return sum;
  };
  const { completed, dead } = (await app.tasks.stats()).tasks;
  await stage.sees(
    new RegExp(`Completed\\s+${completed.toLocaleString("en")}\\s.*Waiting time\\s+[\\d.]+ m?s`, "s"),
    "Tasks",
  );
  await expect.poll(() => sumOf("Failed (dead)")).toBe(dead);
  await expect.poll(() => sumOf("Completed")).toBe(completed);
}
