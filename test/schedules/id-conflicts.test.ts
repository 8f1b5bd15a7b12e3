import { expect, test } from "vitest";
import { tickId } from "../../machines/schedules/requests.js";
import { tasks } from "../../src/services.js";
import { MINUTE, scheduledTree, targetOf } from "./kit.js";

test("a tick whose id belongs to a task of another type says so, and the next tick leaves that task alone", async () => {
  const { world, node, timetable, zeroMs, toNextMinute, minutes } = await scheduledTree();
  const { id } = await world.settle(tasks(node).create({ type: "mail", id: tickId("sync", zeroMs + MINUTE) }));
  await world.settle(timetable.declare("sync", { everyMs: MINUTE, overlap: "replace", ...targetOf("task") }));
  await toNextMinute();
  expect(await world.settle(timetable.get("sync"))).toMatchObject({
    recent: [],
    problem: expect.stringContaining("mail"),
  });
  await toNextMinute(40_000);
  expect([minutes(), (await world.settle(tasks(node).explain(id))).state]).toEqual([[2], "waiting"]);
});
