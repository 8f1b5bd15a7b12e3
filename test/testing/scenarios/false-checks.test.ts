/** A `check` in the style of `eventually` returns its verdict. */
import { describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind } from "../../../src/app.js";
import { createNode } from "../../../src/index.js";
import { nodePaths, SimulatedWorld, testActor, testNode } from "../../../src/testing/index.js";

const machine = createMachine({ initial: "open", states: { open: { on: { sell: "sold" } }, sold: {} } });
const FAILURE = "check has returned false";

describe.each([
  ["at once", (value: unknown) => value !== "sold"],
  ["in a promise", (value: unknown) => Promise.resolve(value !== "sold")],
])("a check that gives false %s", (_, isUnsold) => {
  const events = [{ type: "sell" }];

  it("fails testNode", async () => {
    const tested = testNode((here) => createNode({ path: "stock", machine, ...here }), {
      events,
      check: (_node, { view }) => isUnsold(view.value),
    });
    await expect(tested).rejects.toThrow(FAILURE);
  });

  it("fails testActor", async () => {
    const tested = testActor(actorKind("stock", machine), { events, check: ({ value }) => isUnsold(value) });
    await expect(tested).rejects.toThrow(FAILURE);
  });

  it("fails a path of nodePaths", async () => {
    const states = { SYNCHRONIZED: () => isUnsold("sold") };
    const paths = nodePaths((here) => createNode({ path: "stock", ...here }), { states });
    const runAll = async (): Promise<void> => {
      for (const path of paths) await path.run();
    };
    await expect(runAll()).rejects.toThrow(FAILURE);
  });
});

it("a check that returns false ends shake", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  world.process("stock", (here) => createNode({ path: "stock", ...here, logger: "silent" }));
  await expect(world.shake({ forMs: 1_000, check: () => false })).rejects.toThrow(FAILURE);
});
