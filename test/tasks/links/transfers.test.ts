/** What happens to a task on its way through a link. `test/simulation/links` has the faults. */
import { expect, it } from "vitest";
import { createMachine, enqueueActions } from "xstate";
import { actorKind, actors, enqueueTask } from "../../../src/actors.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import { operation } from "../../../src/index.js";
import { task } from "../../../src/services.js";
import type { LinkTasksOptions } from "../../../src/tasks/links/link-queues.js";
import { AT_SITE, SITE, startShop } from "./kit.js";

const IN_LINE = { limit: { key: "sales", max: 1 } };

it("keeps the order of the tasks that one actor enqueues, across an outage", async () => {
  const sale = task("sale", operation<number, void>(), IN_LINE);
  const { office, site, network, run, sleep, pass, cut } = await startShop({ linked: { up: [sale] } });
  const numbers = [0, 1, 2, 3, 4, 5];
  const sell = enqueueActions(({ enqueue, event }) => enqueue(enqueueTask(sale, Number(Reflect.get(event, "number")))));
  const till = actorKind("till", createMachine({ on: { sell: { actions: sell } } }));
  const booked: number[] = [];
  const book = sale.handler(({ input }) => sleep(600 - 100 * input).then(() => void booked.push(input)));
  await run(office.queue.work(book, { slots: 6 }));
  await run(actors(site.process.root).host([till], { state: memoryActors({ shards: 2 }) }));
  const tills = actors(site.process.root).of(till);
  await run(tills.create("1"));
  for (const number of numbers) {
    if (number === 2) cut();
    await run(tills.send("1", { type: "sell", number }));
  }
  await pass(60_000);
  network.heal();
  await pass(90_000);
  expect(booked).toEqual(numbers);
});

it("lets an original die with its copy's error, goes on, and retries the copy when the original is retried", async () => {
  const sale = task("sale", operation<number, string>(), { ...IN_LINE, retry: { maxAttempts: 2 } });
  const { office, site, run } = await startShop({ linked: { up: [sale] } });
  const attempts: string[] = [];
  let isClosed = true;
  const book = sale.handler(({ input, attempt }) => {
    attempts.push(`${input}/${attempt}`);
    if (input === 1 && isClosed) throw Object.assign(new Error("the books are closed"), { code: "CLOSED" });
    return `receipt ${input}`;
  });
  await run(office.queue.work(book));
  const first = await run(site.queue.create(sale, 1));
  const second = await run(site.queue.create(sale, 2));
  await expect(run(first.result)).rejects.toMatchObject({
    failure: { code: "CLOSED", message: "the books are closed" },
  });
  expect(await run(second.result)).toBe("receipt 2");
  isClosed = false;
  await run(site.queue.redrive(first.id));
  expect(await run(site.queue.result(first.id))).toBe("receipt 1");
  expect(attempts).toEqual(["1/1", "1/2", "2/1", "1/1"]);
  expect(await run(office.queue.list())).toHaveLength(2);
});

it("counts neither a link's crashes nor an outage against the original", async () => {
  const { office, site, run, pass } = await startShop({ services: { tasks: { interruptionsMax: 1 } } });
  const { id, result } = await run(office.queue.create({ type: "refund", timeoutMs: 1_000, ...AT_SITE }));
  for (let crashes = 0; crashes < 3; crashes++) {
    await pass(10_000);
    await run(site.start());
  }
  await pass(10_000);
  expect(await run(office.queue.explain(id))).toMatchObject({ state: "running", interruptions: 0, failures: [] });
  await run(site.queue.work({ refund: () => "paid" }));
  expect(await run(result)).toBe("paid");
});

it("keeps a copy without a handler waiting until there is one", async () => {
  const { office, site, run, pass } = await startShop();
  const { result } = await run(site.queue.create({ type: "sale" }));
  await pass(600_000);
  expect(await run(office.queue.list())).toMatchObject([{ type: "sale", state: "waiting" }]);
  const sale = task("sale", operation<void, object>());
  await run(office.queue.work(sale.handler(({ attempt, site: sender }) => ({ attempt, sender }))));
  expect(await run(result)).toEqual({ attempt: 1, sender: SITE });
});

it("warns of a missing grant, backs off, and lets other types go on", async () => {
  const creates = ["count"];
  const linked = { up: ["sale", "count"], slots: 2 };
  const shop = await startShop({ linked, confine: () => ({ creates: [...creates] }) });
  const { office, site, network, warnings, run, pass } = shop;
  await run(office.queue.work({ sale: ({ attempt }) => attempt, count: () => "counted" }));
  const bytes = network.throttle([SITE], 1e9);
  const input = "x".repeat(20_000);
  const sales = await run(Promise.all([1, 2, 3].map(() => site.queue.create({ type: "sale", input }))));
  const tries = (): number => Math.floor(bytes.sentBytes / input.length);
  await pass(4_000);
  // One for each slot, and then after 1 and 3 seconds.
  expect(tries()).toBe(4);
  expect(warnings).toEqual([expect.stringMatching(/"sale": add that to creates in the option confine of hq/)]);
  expect(await run((await run(site.queue.create({ type: "count" }))).result)).toBe("counted");
  await pass(300_000);
  const before = tries();
  await pass(120_000);
  expect(tries() - before).toBeOneOf([2, 3]);
  creates.push("sale");
  expect(await run(Promise.all(sales.map(({ result }) => result)))).toEqual([1, 1, 1]);
});

it("names the quota for which originals wait", async () => {
  const confine = () => ({ creates: ["sale"], itemsMax: 1 });
  const { office, site, warnings, run, pass } = await startShop({ linked: { up: ["sale"] }, confine });
  const sales = await run(Promise.all([1, 2].map(() => site.queue.create({ type: "sale" }))));
  await pass(10_000);
  expect(warnings).toEqual([expect.stringContaining("raise itemsMax in the option confine of hq")]);
  await run(office.queue.work({ sale: ({ attempt }) => attempt }));
  expect(await run(Promise.all(sales.map(({ result }) => result)))).toEqual([1, 1]);
});

it("shows a copy's progress at head office, also what it has reported while offline", async () => {
  const { office, site, network, run, pass, cut } = await startShop();
  const worker = await run(site.queue.work({}, { types: ["refund"] }));
  const { id } = await run(office.queue.create({ type: "refund", ...AT_SITE }));
  const copy = await run(worker.next());
  await run(copy.progress({ paid: 1 }));
  await pass(1_000);
  expect((await run(office.queue.explain(id))).progress).toEqual({ paid: 1 });
  cut();
  await pass(60_000);
  await run(copy.progress({ paid: 2 }));
  network.heal();
  await pass(90_000);
  expect((await run(office.queue.explain(id))).progress).toEqual({ paid: 2 });
});

it("sends no more over the line while tasks wait for their copies than while it is idle", async () => {
  const { office, site, network, run, pass } = await startShop();
  const messagesIn10Minutes = async (): Promise<number> => {
    await pass(60_000);
    const before = network.stats.sent;
    await pass(600_000);
    return network.stats.sent - before;
  };
  const idle = await messagesIn10Minutes();
  for (let count = 0; count < 20; count++) {
    await run(site.queue.create({ type: "sale" }));
    await run(office.queue.create({ type: "refund", ...AT_SITE }));
  }
  expect(await messagesIn10Minutes()).toBeLessThan(idle + 10);
});

it("asks head office nothing more if it has no type to send up", async () => {
  const messagesInAMinute = async (linked: LinkTasksOptions): Promise<number> => {
    const { network, pass } = await startShop({ linked });
    await pass(60_000);
    return network.stats.sent;
  };
  const withBoth = await messagesInAMinute({ up: ["sale"], down: ["refund"] });
  expect(await messagesInAMinute({ down: ["refund"] })).toBeLessThan(withBoth + 10);
});

it("frees the quota of a cancelled copy while its retried original waits for a slot", async () => {
  const confine = () => ({ creates: ["sale"], itemsMax: 1 });
  const { office, site, network, run, pass, cut } = await startShop({ linked: { up: ["sale"], slots: 1 }, confine });
  const first = await run(site.queue.create({ type: "sale" }));
  await pass(1_000);
  cut();
  await run(site.queue.cancel(first.id));
  const second = await run(site.queue.create({ type: "sale" }));
  await run(site.queue.redrive(first.id));
  network.heal();
  await pass(30_000);
  await run(office.queue.work({ sale: () => "booked" }));
  expect(await run(Promise.all([second.result, site.queue.result(first.id)]))).toEqual(["booked", "booked"]);
});

it("drops a task that a site sends again after each of two restores, if only its record is left", async () => {
  const { office, site, run, pass } = await startShop({ hasBacklog: true });
  await run(site.queue.create({ type: "sale", id: "sale-1" }));
  const backup = site.disk.backUp();
  let bookings = 0;
  await run(office.queue.work({ sale: () => (bookings += 1), other: () => {} }));
  for (let restores = 0; restores < 2; restores++) {
    await pass(5_000);
    // These evict the copy from memory.
    for (let count = 0; count < 5; count++) await run((await run(office.queue.create({ type: "other" }))).result);
    await pass(5_000);
    site.reset(backup);
    await run(site.start());
    expect(await run(site.queue.result("sale-1"))).toBe(1);
  }
});

it("shows the progress that a handler reports first thing", async () => {
  const { office, site, run, sleep, pass } = await startShop();
  await run(site.queue.work({ refund: ({ progress }) => progress(50).then(() => sleep(60_000)) }));
  const create = () => office.queue.create({ type: "refund", ...AT_SITE });
  for (let count = 0; count < 5; count++) {
    const { id } = await run(create());
    await pass(1_000);
    expect((await run(office.queue.explain(id))).progress).toBe(50);
    await pass(60_000);
  }
});

it("does not cancel an original as waiting while its copy runs at a site that is offline", async () => {
  const { office, site, network, run, sleep, pass, cut } = await startShop();
  await run(site.queue.work({ refund: () => sleep(100_000).then(() => "paid") }));
  const { id, result } = await run(office.queue.create({ type: "refund", ...AT_SITE, timeoutMs: 600_000 }));
  await pass(1_000);
  cut();
  await pass(60_000);
  expect(await run(office.queue.cancel(id, { ifState: "waiting" }))).toBe("running");
  network.heal();
  await pass(90_000);
  expect(await run(result)).toBe("paid");
});
