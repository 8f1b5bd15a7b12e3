/** An id that belongs to another workflow, on the store. */
import { expect, it } from "vitest";
import { createRun, discardRun } from "../../src/schedules/runs.js";
import { attemptId } from "../../src/workflows/execution/assignment.js";
import { testIds } from "./conformance/ids.js";
import { openStore } from "./features/store-backend.js";
import { orchestrated } from "./kit.js";

testIds(openStore);

it("fails a child step whose id belongs to another workflow's run", async () => {
  const { flows, ended } = await orchestrated();
  await flows.create([{ id: "child", workflow: { name: "reimburse", steps: [{ id: "echo" }] } }], { id: "parent" });
  const id = attemptId(await flows.get("parent"), "child", 2);
  await flows.run({ name: "fulfil", steps: [{ id: "echo" }] }, { id });
  await flows.resume("parent");
  expect((await ended("parent")).steps["child"]).toMatchObject({ status: "failed", error: { code: "ID_CONFLICT" } });
});

it("fails a schedule's tick whose id belongs to another workflow's run, and does not delete that run", async () => {
  const { flows } = await orchestrated();
  const tick = { id: "nightly@1", atMs: 0, isManual: false };
  await flows.create({ name: "fulfil", steps: [{ id: "echo" }] }, { id: tick.id });
  const work = { phase: "create", tick, overlap: "skip", previous: [], abandoned: null } as const;
  const run = { workflow: { name: "report", steps: [{ id: "echo" }] }, options: {} };
  await expect(createRun(flows, "nightly", work, run, new Set())).rejects.toMatchObject({ code: "ID_CONFLICT" });
  await discardRun(flows, tick.id);
  expect(await flows.get(tick.id)).toMatchObject({ name: "fulfil", status: "pending" });
});
