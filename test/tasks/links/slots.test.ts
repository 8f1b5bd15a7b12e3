/** A link's `slots` also count the copies that have outlived their claims. */
import { describe, expect, it } from "vitest";
import type { TaskContext, TaskOptions } from "../../../src/services.js";
import { sample } from "../../support/sample.js";
import { AT_SITE, startShop } from "./kit.js";

const SLOTS = 3;
const RUN_MS = 200_000;

async function startRenders(route: "up" | "down", hasBacklog = false) {
  const services = hasBacklog ? { tasks: { tasksMax: 8, reserveMax: 8 } } : {};
  const shop = await startShop({ linked: { [route]: ["render"], slots: SLOTS }, services, hasBacklog });
  const [from, to] = route === "up" ? [shop.site, shop.office] : [shop.office, shop.site];
  const seen = { running: 0, peak: 0, started: [] as unknown[], isBroken: false };
  const render = async ({ input }: TaskContext): Promise<void> => {
    if (seen.isBroken) throw new Error("no paper");
    seen.started.push(input);
    seen.running += 1;
    seen.peak = Math.max(seen.peak, seen.running);
    await shop.sleep(RUN_MS);
    seen.running -= 1;
  };
  await shop.run(to.queue.work({ render }, { slots: 100 }));
  const create = (id: string, options: Partial<TaskOptions> = {}) =>
    shop.run(from.queue.create({ id, type: "render", input: id, ...(route === "down" && AT_SITE), ...options }));
  const outage = async (): Promise<void> => {
    shop.cut();
    await shop.pass(40_000);
    shop.network.heal();
    await shop.pass(30_000);
  };
  /** Takes the claims from the link, while the copies go on. */
  const interrupt = async (): Promise<void> => {
    await shop.pass(1_000);
    if (route === "down") return await outage();
    await shop.run(shop.site.start());
    await shop.pass(30_000);
  };
  const running = async (): Promise<readonly string[]> =>
    (await shop.run(from.queue.list({ state: "running" }))).map(({ id }) => id).toSorted();
  return { ...shop, from, seen, create, interrupt, running };
}

const TERMS: readonly { name: string; termsOf: (number: number) => Partial<TaskOptions> }[] = [
  { name: "plain tasks", termsOf: () => ({}) },
  { name: "fair keys", termsOf: (number) => ({ fairKey: `tenant ${Math.floor(number / SLOTS)}` }) },
  { name: "rising priorities", termsOf: (number) => ({ priority: number }) },
];

describe.for(["down", "up"] as const)("a link that sends tasks %s", (route) => {
  it.for(route === "down" ? TERMS : sample(TERMS, 1))(
    "gets back the tasks whose copies run, with $name",
    async ({ termsOf }) => {
      const { seen, create, interrupt, running, pass } = await startRenders(route);
      for (let number = 0; number < 9; number++) await create(`t${number}`, termsOf(number));
      await interrupt();
      await interrupt();
      expect(await running()).toEqual(["t0", "t1", "t2"]);
      await pass(3 * RUN_MS);
      expect(seen).toMatchObject({ peak: SLOTS, running: 0, started: { length: 9 } });
    },
  );

  it("keeps its slots while the returned tasks wait for a rate limit", async () => {
    const { seen, create, interrupt, pass } = await startRenders(route);
    for (const key of ["a", "b", "c"]) await create(key, { rateLimit: { key, max: 1, perMs: 2 * RUN_MS } });
    for (const id of ["d", "e", "f"]) await create(id);
    await interrupt();
    await pass(2 * RUN_MS);
    expect(seen).toMatchObject({ peak: SLOTS, running: 0, started: { length: 6 } });
  });

  it("gives an urgent task the next slot, before tasks that were retried by hand", async () => {
    const { from, seen, create, interrupt, running, run, pass } = await startRenders(route);
    const ids = Array.from({ length: 9 }, (_, number) => `t${number}`);
    seen.isBroken = true;
    for (const id of ids) await create(id, { retry: { maxAttempts: 1 } });
    await pass(5_000);
    seen.isBroken = false;
    for (const id of ids) await run(from.queue.redrive(id));
    await create("urgent", { priority: 9 });
    await interrupt();
    expect(await running()).toEqual(["t0", "t1", "t2"]);
    await pass(RUN_MS);
    expect(seen.started[SLOTS]).toBe("urgent");
    expect(seen.peak).toBe(SLOTS);
  });
});

it("keeps its slots when head office has a backlog, and restarts", async () => {
  const { office, seen, create, interrupt, running, run, pass } = await startRenders("down", true);
  for (let number = 0; number < 15; number++) await create(`t${number}`);
  await run(office.start());
  await interrupt();
  expect(await running()).toEqual(["t0", "t1", "t2"]);
  await pass(5 * RUN_MS);
  expect(seen).toMatchObject({ peak: SLOTS, running: 0, started: { length: 15 } });
});
