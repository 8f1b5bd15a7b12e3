/** What a full quota still lets through. In virtual time. */
import { expect, test } from "vitest";
import { linkTasks, startApp } from "../../../src/app.js";
import { createNode, memoryLog } from "../../../src/index.js";
import { hosting, type TaskContext, tasks } from "../../../src/services.js";
import { SimulatedWorld } from "../../../src/testing/index.js";
import { confinedTree, verdictOf } from "./kit.js";

test.for([{ debounce: { key: "leeds/a", delayMs: 60_000 } }, { replace: { key: "leeds/a" } }])(
  "a task with %j takes the place of its predecessor, and no other",
  async (terms) => {
    const { world, leeds } = await confinedTree({ itemsMax: 1 });
    const verdicts = [];
    for (const more of [terms, terms, terms, {}])
      verdicts.push(await verdictOf(world, tasks(leeds).create({ type: "sale", ...more })));
    expect(verdicts).toEqual(["ok", "ok", "ok", "QUOTA_EXCEEDED"]);
  },
);

test("an open shop sends one sale at a time while offline shops fill its region's quota", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const shared = { logger: "silent", thresholds: { failed: { count: 100 } } } as const;
  const confine = () => ({ creates: ["sale"], itemsMax: 5 });
  const hosted = hosting(memoryLog({ clock: world.clock }));
  const office = world.process("hq", (here) => createNode({ path: "hq", ...here, ...shared, confine, ...hosted }));
  world.process("north", (here) => createNode({ path: "hq.north", ...here, ...shared }));
  const settle = async <Value>(work: Promise<Value>): Promise<Value> =>
    (await Promise.all([work, world.run(10_000)]))[0];
  const openShop = async (id: string, sales: number) => {
    const app = await settle(startApp({ name: "site", storage: "memory", clock: world.clock, logger: "silent" }));
    const node = world.process(id, (here) =>
      createNode({ path: `hq.north.${id}`, ...here, ...shared, autonomous: true }),
    );
    linkTasks(app, node, { up: ["sale"] });
    await settle(Promise.all(Array.from({ length: sales }, () => app.tasks.create({ type: "sale" }))));
  };
  await openShop("closed", 5);
  world.network.partition(["closed"], ["hq", "north"]);
  await openShop("airport", 3);
  expect(await settle(tasks(office).list())).toHaveLength(6);

  const booked: unknown[] = [];
  await settle(tasks(office).work({ sale: ({ site }: TaskContext) => void booked.push(site) }));
  await world.run(120_000);
  expect(booked.filter((site) => site === "hq.north.airport")).toHaveLength(3);
});
