/** An id that belongs to another workflow, on the store. */
import { expect, it } from "vitest";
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
