/** The `waitMs` of a task that head office has assigned to a link. */
import { expect, it } from "vitest";
import { judgeWait } from "../../../machines/tasks/links/expiry.js";
import { AT_SITE, SITE, startShop } from "./kit.js";

async function startRefunds(leaseMs = 4_000) {
  const shop = await startShop({ services: { leaseMs }, confine: () => ({ creates: ["sale"], works: ["refund"] }) });
  const { office, site, run, sleep, pass, network } = shop;
  const work = () => run(site.queue.work({ refund: () => sleep(2_000).then(() => "paid") }));
  await work();
  const create = (waitMs: number) => run(office.queue.create({ type: "refund", id: "r", waitMs, ...AT_SITE }));
  const stateAfterHealing = async (): Promise<string> => {
    network.heal();
    await pass(90_000);
    return (await run(office.queue.explain("r"))).state;
  };
  return { ...shop, work, create, stateAfterHealing };
}

it.each([
  [6_000, 0, "inTime"],
  [6_001, 7_001, "expired"],
  [6_001, 7_000, "mayHaveRun"],
])("judges a wait of %i ms under a link that is %i ms old as %s", (waitedMs, linkAgeMs, verdict) => {
  expect(judgeWait({ waitMs: 1_000, waitedMs, ageMs: 7_000, linkAgeMs })).toBe(verdict);
});

it.for([4_000, 300_000])("expires a task from the start of an outage, with a lease of %i ms", async (leaseMs) => {
  const { office, site, run, pass, cut, create, stateAfterHealing } = await startRefunds(leaseMs);
  cut();
  await create(10_000);
  await pass(40_000);
  expect(await stateAfterHealing()).toBe("expired");
  expect(await run(site.queue.list())).toEqual([]);
  await run(office.queue.redrive("r"));
  expect(await run(office.queue.result("r"))).toBe("paid");
});

it("runs a task with a very short wait over a slow line that works", async () => {
  const { run, network, create } = await startRefunds();
  network.setFaults({ maxDelayMs: 300 });
  expect(await run((await create(1)).result)).toBe("paid");
});

it("runs a task whose site returns in time", async () => {
  const { pass, cut, create, stateAfterHealing } = await startRefunds();
  cut();
  await create(120_000);
  await pass(40_000);
  expect(await stateAfterHealing()).toBe("completed");
});

it.for([true, false])("expires a task whose copy waits too long for a handler; in an outage: %s", async (isCut) => {
  const { office, site, network, run, pass, cut } = await startShop();
  await run(office.queue.create({ type: "refund", id: "r", waitMs: 10_000, ...AT_SITE }));
  await pass(1_000);
  if (isCut) cut();
  await pass(40_000);
  let paid = 0;
  await run(site.queue.work({ refund: () => (paid += 1) }));
  network.heal();
  await pass(90_000);
  expect([(await run(office.queue.explain("r"))).state, paid]).toEqual(["expired", 0]);
  await run(office.queue.redrive("r"));
  expect(await run(office.queue.result("r"))).toBe(1);
});

it.for([
  [10_000, "expired", 0],
  [300_000, "completed", 1],
] as const)("a task that goes up in an outage with a waitMs of %i is %s", async ([waitMs, state, runs]) => {
  const { office, site, network, run, pass, cut } = await startRefunds();
  let booked = 0;
  await run(office.queue.work({ sale: () => (booked += 1) }));
  cut();
  await run(site.queue.create({ type: "sale", id: "s", waitMs }));
  await pass(40_000);
  network.heal();
  await pass(90_000);
  expect([(await run(site.queue.explain("s"))).state, booked]).toEqual([state, runs]);
});

it("does not expire a task that went up and ran before an outage", async () => {
  const { office, site, network, run, sleep, pass, cut } = await startRefunds();
  await run(office.queue.work({ sale: () => sleep(5_000).then(() => "booked") }));
  const { result } = await run(site.queue.create({ type: "sale", waitMs: 10_000 }));
  await pass(1_000);
  cut();
  await pass(40_000);
  network.heal();
  expect(await run(result)).toBe("booked");
});

it("does not expire a task that a wiped site may have run", async () => {
  const { site, run, pass, cut, work, create, stateAfterHealing } = await startRefunds();
  await create(10_000);
  await pass(1_000);
  cut();
  await pass(40_000);
  site.reset();
  await run(site.start());
  await work();
  expect(await stateAfterHealing()).toBe("completed");
});

it("runs a task that has arrived in time without a word from head office", async () => {
  const { site, network, run, pass, create } = await startRefunds();
  network.cut([SITE], ["hq"]);
  await create(60_000);
  await pass(10_000);
  expect(await run(site.queue.list())).toMatchObject([{ state: "completed" }]);
});
