/** A start of a run that a former owner of the shard is still working on (HWC2). */
import { expect, it, onTestFinished } from "vitest";
import { createMachine } from "xstate";
import { actorKind } from "../../../src/actors.js";
import { WorkflowChannel } from "../../../src/actors/handoffs/workflow-channel.js";
import type { HandoffHolder, HandoffStart } from "../../../src/actors/shard/handoffs/handoff-port.js";
import { createNode, memoryLog, memoryTransport } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import { workflows } from "../../../src/workflows.js";

const kind = actorKind("order", createMachine({}));
const prepared = { name: "ship", input: {}, options: {} };
const starts = [{ sequence: 1, id: "order-1", actor: "a", prepared } as unknown as HandoffStart];

async function startRuns() {
  const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  onTestFinished(() => node.stop());
  await node.start();
  const runs = workflows(node, { executors: { book: () => "booked" } });
  await runs.define({ name: "ship", steps: [{ id: "book" }] });
  const ownerWith = (isAwaited: HandoffHolder["isAwaited"]) =>
    new WorkflowChannel(node, kind, { source: "order/0", isAwaited } as HandoffHolder);
  return { runs, ownerWith, former: ownerWith(() => Promise.reject(new Error("the shard has ended"))) };
}

it("leaves no pending run behind when a former owner stores it after the cancel", async () => {
  const { runs, ownerWith, former } = await startRuns();
  await ownerWith(() => Promise.resolve(false)).end([{ sequence: 2, id: "order-1", actor: "a", isCancel: true }]);
  await expect(former.start(starts)).rejects.toThrow("the shard has ended");
  expect(await runs.list()).toEqual([]);
});

it("repeats a start whose pending run a former owner has deleted", async () => {
  const { runs, ownerWith, former } = await startRuns();
  const overtaken = ownerWith(() => former.start(starts).then(Boolean, () => true));
  await expect(overtaken.start(starts)).rejects.toThrow("discarded by a former owner");
  expect(await ownerWith(() => Promise.resolve(true)).start(starts)).toBe(1);
  expect((await runs.list()).map(({ status }) => status === "pending")).toEqual([false]);
});
