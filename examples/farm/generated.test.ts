// A generated test of the whole farm. Run it with `npx tsx --test examples/farm/generated.test.ts`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { createNode } from "fractal-tree";
import { type Here, testNode } from "fractal-tree/testing";
import { createMachine } from "xstate";
import { dispatcher, runner } from "./dispatch.js";
import { pipeline } from "./pipeline.js";

const runners = ["r1", "r2"].map((id) => ({ id, ...runner }));
const children = [{ id: "runners", machine: dispatcher, children: runners }];
const createFarm = (here: Here) => createNode({ path: "farm", machine: createMachine({}), children, ...here });
const commands = ["all", "test"].map((target) => ({ program: "make", args: [target] }));

await test("every pipeline ends and no job runs twice at once, whatever is late, lost or crashes", async () => {
  const report = await testNode(createFarm, {
    subtree: true,
    races: true,
    maxSteps: 300,
    actors: [{ kind: pipeline, id: "p1", input: { id: "p1", commands } }],
    invocations: { build: [{ output: undefined }, { error: new Error("exit code 2") }] },
    check(_node, { views }) {
      const building = Object.values(views).filter((view) => isDeepStrictEqual(view?.value, { working: "building" }));
      assert.ok(building.length <= 1, "two builds at once");
    },
    eventually(_node, { views }) {
      const hasJobs = Object.entries(views).some(([path, view]) => path.includes(".p1-") && view?.status === "active");
      return !hasJobs && ["passed", "failed"].includes(String(views["pipeline/p1"]?.value));
    },
  });
  assert.deepEqual(report.unreached, []);
});
