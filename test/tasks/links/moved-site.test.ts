import { expect, it } from "vitest";
import { SITE, startShop } from "./kit.js";

it("sends a moved site's half-sent tasks, and names the former path once", async () => {
  const { office, site, warnings, run, pass, moveTo } = await startShop();
  const sales = await run(Promise.all([1, 2, 3].map(() => site.queue.create({ type: "sale" }))));
  await pass(1_000);
  await run(site.relink());
  await pass(1_000);
  expect(warnings).toEqual([]);
  const moved = await moveTo("s2");
  await run(office.queue.work({ sale: () => "booked" }));
  for (const { id } of sales) expect(await run(moved.queue.result(id))).toBe("booked");
  expect(warnings).toEqual([expect.stringContaining(`in flight as ${SITE}, and sends them again as hq.s2`)]);
});

it("does not warn of a move with nothing in flight", async () => {
  const { office, site, warnings, run, moveTo } = await startShop();
  await run(office.queue.work({ sale: () => "booked" }));
  await run((await run(site.queue.create({ type: "sale" }))).result);
  const moved = await moveTo("s2");
  await run((await run(moved.queue.create({ type: "sale" }))).result);
  expect(warnings).toEqual([]);
});
