/** Closing a site for good, in virtual time. */
import { describe, expect, test } from "vitest";
import type { TaskRequest } from "../../../machines/tasks/requests.js";
import { tasksHealth } from "../../../src/coordination/client/job-health.js";
import { HandlerError } from "../../../src/index.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { reportSite, siteClosing } from "../../../src/operations/observe/sites.js";
import { queueClientOf } from "../../../src/tasks/tasks.js";
import { AT_SITE, SITE, startShop } from "../../tasks/links/kit.js";

type Shop = Awaited<ReturnType<typeof startShop>>;

const OUTAGE_MS = 60_000;
const confine = () => ({ creates: ["sale"], works: ["refund"] });

async function close({ office, run }: Shop, beforeForgetting = (): void => {}): Promise<unknown> {
  const observer = new Observer(office.process.root);
  const action = siteClosing(await run(reportSite(observer.source, SITE)), beforeForgetting);
  return run(observer.run("site.close", action, { path: SITE }, { who: "ann" }));
}

/** The site has the refund `taken`, and head office has one sale. Neither has a handler yet. */
async function startBusyShop(hasBacklog = false): Promise<Shop> {
  const shop = await startShop({ confine, hasBacklog });
  await shop.run(shop.office.queue.create({ id: "taken", type: "refund", ...AT_SITE }));
  await shop.run(shop.site.queue.create({ type: "sale", input: 250 }));
  await shop.pass(1_000);
  return shop;
}

async function startLostShop(hasBacklog = false): Promise<Shop> {
  const shop = await startBusyShop(hasBacklog);
  shop.cut();
  await shop.pass(OUTAGE_MS);
  return shop;
}

describe.for([false, true])("with a backlog: %s", (hasBacklog) => {
  test("cancels only the site's tasks, and leaves nothing of its link", async () => {
    const shop = await startLostShop(hasBacklog);
    const { office, run } = shop;
    await run(office.queue.create({ id: "later", type: "refund", delayMs: 86_400_000, ...AT_SITE }));
    await run(office.queue.create({ id: "neighbour", type: "refund", needs: { site: "hq.s10" } }));
    expect(await close(shop)).toMatchObject({ count: 2, copies: 1, mayHaveRun: [{ id: "taken", type: "refund" }] });
    expect((await run(office.queue.explain("taken"))).explanation).toContain("may have run it");
    expect((await run(office.queue.explain("later"))).explanation).toMatch(/hq\.s1 is closed$/);
    expect((await run(office.queue.explain("neighbour"))).state).toBe("waiting");
    expect((await run(tasksHealth(office.process.root))).links ?? []).toEqual([]);
    await expect(close(shop)).rejects.toThrow("has no link and no tasks");
  });

  test("books a sale that had arrived, and only once if the site comes back", async () => {
    const shop = await startLostShop(hasBacklog);
    await close(shop);
    const booked: unknown[] = [];
    await shop.run(shop.office.queue.work({ sale: ({ input }) => void booked.push(input) }));
    await shop.pass(1_000);
    expect(booked).toEqual([250]);
    shop.network.heal();
    await shop.pass(OUTAGE_MS);
    expect(await shop.run(shop.site.queue.list({ type: "sale" }))).toMatchObject([{ state: "completed" }]);
    expect(booked).toHaveLength(1);
  });

  test("names a sale that has died", async () => {
    const shop = await startLostShop(hasBacklog);
    await shop.run(
      shop.office.queue.work({ sale: () => Promise.reject(new HandlerError("NO", { retryable: false })) }),
    );
    await shop.pass(OUTAGE_MS);
    expect(await close(shop)).toMatchObject({ deadCopies: [{ type: "sale" }] });
  });
});

test("a second run finishes an interrupted one, and still names what may have run", async () => {
  const shop = await startLostShop();
  const interrupted = close(shop, () => {
    throw new Error("interrupted");
  });
  await expect(interrupted).rejects.toThrow("interrupted");
  expect(await close(shop)).toMatchObject({ count: 0, copies: 1, mayHaveRun: [{ id: "taken" }] });
});

test("leaves a connected site as it is", async () => {
  const shop = await startBusyShop();
  await expect(close(shop)).rejects.toThrow("still connected");
  const request = { type: "site.forget", site: SITE } as unknown as TaskRequest;
  const { board } = queueClientOf(shop.office.process.root);
  expect(await shop.run(board.insist(request))).toMatchObject({ value: "leased" });
  expect((await shop.run(shop.office.queue.explain("taken"))).state).toBe("running");
});

test.for(["site.describe", "site.forget"])("a confined site cannot send %s", async (type) => {
  const { site, run } = await startShop({ confine });
  const request = { type, site: "hq.s2" } as unknown as TaskRequest;
  const { board } = queueClientOf(site.process.node);
  await expect(run(board.insist(request))).rejects.toMatchObject({ reason: "FORBIDDEN" });
});
