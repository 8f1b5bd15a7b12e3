/** Tasks that wait for a `rateLimit` keep their places through an upgrade from release 0.4.0. */
import { expect, test } from "vitest";
import { createNode, memoryLog } from "../../src/index.js";
import { hosting, type Tasks, tasks } from "../../src/services.js";
import { loadPackedRelease } from "../simulation/packed-release.js";
import { World } from "../tree/node/kit.js";

const current = { createNode, memoryLog, hosting, tasks };
const MAIL = { type: "mail", rateLimit: { max: 1, perMs: 100 }, limit: { key: "all", max: 20 } };

test("this release starts the tasks that both have queued", async () => {
  const previous = await loadPackedRelease<typeof current>("ca6f2a5a");
  const world = new World();
  const { clock } = world;
  const log = memoryLog({ clock });
  const lead = async (release: typeof current, job: (queue: Tasks) => Promise<unknown>): Promise<void> => {
    const { transport } = world.process();
    const root = release.createNode({ path: "shop", clock, transport, ...release.hosting(log) });
    await world.settle(root.start());
    await world.settle(job(release.tasks(root)));
    await world.settle(root.stop());
  };
  await lead(previous, async (queue) => {
    for (const id of ["a", "b", "cancelled", "c"]) await queue.create({ ...MAIL, id });
  });
  await lead(current, async (queue) => {
    for (const id of ["d", "e"]) await queue.create({ ...MAIL, id });
    await queue.create({ ...MAIL, id: "urgent", priority: 9 });
    await queue.cancel("cancelled");
    expect((await queue.explain("b")).explanation).toContain("5 tasks wait for it");
  });
  const starts: string[] = [];
  await lead(current, async (queue) => {
    await queue.work({ mail: ({ id }) => void starts.push(id) });
    await queue.result("e");
  });
  expect(starts).toEqual(["a", "urgent", "b", "c", "d", "e"]);
});
