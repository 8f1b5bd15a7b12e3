import { expect, test } from "vitest";
import { tasks } from "../../src/services.js";
import { MINUTE, scheduledTree } from "./kit.js";

test('a task that overlap: "replace" has cancelled is not retried', async () => {
  const { world, node, timetable, toNextMinute } = await scheduledTree();
  await world.settle(timetable.declare("sync", { everyMs: MINUTE, overlap: "replace", task: { type: "unserved" } }));
  await toNextMinute();
  await toNextMinute();
  const queue = tasks(node);
  const [replaced] = await world.settle(queue.list({ state: "cancelled" }));
  expect(await world.settle(queue.redriveMany({ state: "cancelled" }))).toEqual({
    count: 0,
    skipped: 1,
    reasons: { REPLACED: 1 },
  });
  await expect(world.settle(queue.redrive(replaced?.id ?? ""))).rejects.toMatchObject({ reason: "REPLACED" });
});
