/** What a user is told who sets a link up wrongly, or has cancelled too late. */
import { expect, it } from "vitest";
import { tasks } from "../../../src/services.js";
import { AT_SITE, SITE, startShop } from "./kit.js";

const WRONG_SITE = { needs: { site: "hq.s11" } };

it("rejects a site's own handler for a type in up while the link is open", async () => {
  const { site, run } = await startShop();
  await run(site.queue.work({ refund: () => {} }));
  await expect(run(site.queue.work({ sale: () => {} }))).rejects.toMatchObject({ option: "handlers", value: "sale" });
  await run(site.relink());
});

it("rejects a link whose up has a type that the site handles", async () => {
  const up: string[] = [];
  const { site, run } = await startShop({ linked: { up, down: ["refund"] } });
  const worker = await run(site.queue.work({ sale: () => {} }));
  up.push("sale");
  await expect(run(site.relink())).rejects.toMatchObject({ option: "up", value: "sale" });
  await run(worker.close());
  await run(site.relink());
});

it.for([
  { type: "refund", site: "hq.s11", known: ". Sites with a link: hq.s1" },
  { type: "open", site: "hq.s11", known: ". Sites with a link: hq.s1" },
  { type: "open", site: SITE, known: "" },
])("names linkTasks for a task of the type $type that needs $site", async ({ type, site, known }) => {
  const { office, run } = await startShop();
  const advice = `no link of ${site} takes ${type}: check the path in needs, and that the site calls linkTasks with ${type} in down`;
  const { id } = await run(office.queue.create({ type, needs: { site } }));
  expect((await run(office.queue.explain(id))).explanation).toBe(advice);
  await expect(run(office.queue.create({ type, needs: { site }, ifUnrunnable: "refuse" }))).rejects.toThrow(
    advice + known,
  );
});

it("names no linked sites to a confined child", async () => {
  const { site, run, pass } = await startShop({
    confine: () => ({ creates: ["refund"], works: ["refund"], owns: ["own/*"] }),
  });
  const queue = tasks(site.process.node);
  const { id } = await run(queue.create({ type: "refund", id: "own/1", waitMs: 5_000, ...WRONG_SITE }));
  const refused = queue.create({ type: "refund", id: "own/2", ifUnrunnable: "refuse", ...WRONG_SITE });
  await expect(run(refused)).rejects.toThrow("linkTasks with refund in down (UNKNOWN_CAPABILITY)");
  for (const state of ["waiting", "expired"]) {
    const task = await run(queue.explain(id));
    expect(task).toMatchObject({
      state,
      explanation: expect.stringMatching(/linkTasks with refund in down$/) as string,
    });
    await pass(10_000);
  }
});

it("keeps a late completion through a retry of all dead tasks, until it is retried as it says", async () => {
  const { office, site, network, run, sleep, pass, cut } = await startShop();
  await run(site.queue.work({ refund: () => sleep(5_000) }));
  const refunds = await run(Promise.all([1, 2].map(() => office.queue.create({ type: "refund", ...AT_SITE }))));
  await pass(1_000);
  cut();
  for (const { id } of refunds) await run(office.queue.cancel(id));
  await pass(60_000);
  network.heal();
  await pass(90_000);
  expect(await run(office.queue.redriveMany({}))).toMatchObject({ reasons: { COMPLETED_LATE: 2 } });
  const [{ id } = { id: "" }] = await run(office.queue.list({ state: "dead" }));
  expect((await run(office.queue.explain(id))).explanation).toContain("then retry this task");
  await run(office.queue.redrive(id));
  expect(await run(office.queue.list({ state: "dead" }))).toHaveLength(1);
  await run(office.queue.redriveMany({ type: "ft.completedLate" }));
  expect(await run(office.queue.list({ state: "dead" }))).toEqual([]);
});
