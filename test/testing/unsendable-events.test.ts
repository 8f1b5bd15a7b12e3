/** `testNode` fails for an event that a running tree would always drop. */
import { expect, it } from "vitest";
import { createMachine, sendParent } from "xstate";
import { createNode, sendToNode } from "../../src/index.js";
import { testNode } from "../../src/testing/index.js";

it.each([
  ["holds a Set", sendParent({ type: "jammed", valves: new Set([1]) }), /event\.valves is an instance of Set/],
  ["has an invalid target", sendToNode("BRK/B", { type: "tick" }), /BRK\/B/],
])("fails if an event %s", async (_, actions, reason) => {
  const machine = createMachine({ on: { start: { actions } } } as never);
  const testing = testNode((here) => createNode({ path: "plant.pump", machine, ...here }), {
    events: [{ type: "start" }],
  });
  await expect(testing).rejects.toThrow(/send start[^]*cannot send an event/);
  await expect(testing).rejects.toThrow(reason);
});
