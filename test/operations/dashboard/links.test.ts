/** The overviews, in a real browser, and `doctor` at both ends of a link whose line is cut. */
import { EventEmitter, once } from "node:events";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { type App, type AppOptions, linkTasks, startApp } from "../../../src/app.js";
import { doctor } from "../../../src/cli/doctor/command.js";
import type { Finding } from "../../../src/cli/doctor/finding.js";
import { dashboard } from "../../../src/dashboard.js";
import { createNode } from "../../../src/index.js";
import { connectNats } from "../../../src/nats.js";
import { workSteps } from "../../../src/workflows.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { startTcpProxy } from "../../support/servers/tcp-proxy.js";
import { Stage } from "./stage.js";

const AT_OSLO = { needs: { site: "hq.oslo" } };
const stage = Stage.withoutShop();

afterEach(() => void vi.restoreAllMocks());

/** Returns the entries of the card once it shows `text`. */
async function overview(app: App, text: string, picture: string): Promise<readonly string[]> {
  await using server = await dashboard(app.node, { timeoutMs: 2 * PATIENCE_MS }).listen();
  await stage.page.goto(server.url);
  await stage.sees(text, "Needs attention");
  await stage.look(picture);
  const entries = await stage.page.locator(".concern a").allInnerTexts();
  await stage.page.goto("about:blank");
  return entries;
}

test("both ends say once that the link is down, and how many tasks wait for it", { timeout: 120_000 }, async () => {
  await using postgres = await startPostgres(await findPostgres());
  const nats = await startNatsServer();
  onTestFinished(() => nats.stop());
  await using line = await startTcpProxy(Number(new URL(nats.url).port));
  const storage = postgres.connectionString;
  const common = { storage, logger: "silent", shutdownTimeoutMs: 1_000 } satisfies Partial<AppOptions>;
  const complaints = async (...flags: string[]): Promise<readonly string[]> => {
    const printed = vi.spyOn(console, "log").mockReturnValue();
    await doctor(["--storage", storage, ...flags, "--timeout-ms", String(PATIENCE_MS), "--json"]);
    const { findings } = JSON.parse(String(printed.mock.lastCall)) as { findings: Finding[] };
    const ofApplication = findings.filter(({ check }) => ["tree", "services", "tasks", "runs"].includes(check));
    return ofApplication.filter(({ status }) => status !== "ok").map(({ found }) => found);
  };
  const atOffice = (): Promise<readonly string[]> => complaints("--schema", "hq", "--servers", nats.url);
  const atSite = (): Promise<readonly string[]> => complaints("--schema", "shop");

  const parts = { services: { leaseMs: 4_000 } };
  await using office = await startApp({ ...common, name: "hq", schema: "hq", nats: nats.url, parts, workflows: {} });
  await office.tasks.work({ sale: () => {} });
  await using shop = await startApp({ ...common, name: "shop", schema: "shop" });
  const till = new EventEmitter();
  const paying = once(till, "paying");
  await shop.tasks.work({
    refund: async () => {
      till.emit("paying");
      await once(till, "paid");
    },
  });
  await workSteps(shop.node, { count: () => 42 });
  const transport = await connectNats({ servers: `127.0.0.1:${line.port}`, tree: "hq" });
  onTestFinished(() => transport.close());
  await using node = createNode({
    path: "hq.oslo",
    transport,
    autonomous: true,
    logger: "silent",
    shutdownTimeoutMs: 1_000,
  });
  await node.start();
  linkTasks(shop, node, { up: ["sale"], down: ["refund", "step:count"] });
  await office.tasks.create({ id: "in-flight", type: "refund", ...AT_OSLO });
  await paying;
  await expect.poll(atOffice).toEqual([]);
  await expect.poll(atSite).toEqual([]);

  line.pause();
  await expect.poll(atOffice).toEqual(["The link of hq.oslo is down, and 1 task waits for it"]);
  await expect.poll(atSite).toEqual(["The link of hq.oslo is down, and no task waits for it"]);
  await office.tasks.create({ type: "refund", ...AT_OSLO, ifUnrunnable: "refuse" });
  const run = await office.workflows.start([{ id: "count", ...AT_OSLO }]);
  for (const id of ["s-1", "s-2"]) await shop.tasks.create({ id, type: "sale", limit: { key: "sales", max: 1 } });
  const ofOffice = "The link of hq.oslo is down, and 3 tasks wait for it";
  const ofSite = "The link of hq.oslo is down, and 2 tasks wait for it";
  await expect.poll(atOffice).toEqual([ofOffice]);
  await expect.poll(atSite).toEqual([ofSite]);
  expect(await overview(office, ofOffice, "link-office")).toEqual([ofOffice]);
  expect(await overview(shop, ofSite, "link-site")).toEqual([ofSite]);
  expect(JSON.stringify(await office.workflows.explain(run))).toContain("waits for the link of hq.oslo");
  expect((await office.tasks.explain("in-flight")).explanation).toContain("a copy that has crossed it goes on");

  await office.tasks.cancel("in-flight");
  till.emit("paid");
  await expect.poll(async () => (await shop.tasks.stats()).tasks.completed).toBe(1);
  line.resume();
  line.cut();
  await expect.poll(atOffice).toEqual(["1 late completion"]);
  await expect.poll(atSite).toEqual([]);
  await expect.poll(async () => (await office.workflows.get(run)).status).toBe("completed");
  const [late] = await office.tasks.list({ state: "dead" });
  await office.tasks.redrive(late?.id ?? "");
  await expect.poll(atOffice).toEqual([]);
});
