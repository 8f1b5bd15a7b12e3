/** A run that has stopped for the failed undo of a child, and a process that only operates runs. */
import { expect, it } from "vitest";
import { createNode, memoryLog, memoryTransport } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import { sequential, workflows } from "../../../src/workflows.js";
import { storeState } from "../../../src/workflows/state/store-state.js";
import { PATIENCE_MS } from "../../support/patience.js";

it("an orchestrator takes the run up when a process that runs no steps retries its undo", async () => {
  await using root = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  await root.start();
  const refuse = () => Promise.reject(new Error("refused"));
  const first = workflows(root, { executors: { open: () => {}, charge: () => {}, ship: refuse, refund: refuse } });
  const workflow = sequential({ id: "charge", undo: { type: "refund", retry: { maxAttempts: 1 } } }, "ship");
  const id = await first.start(sequential({ id: "open", undo: "close" }, { id: "order", workflow, undo: "close" }));
  await expect(first.result(id)).rejects.toMatchObject({ undo: "failed" });
  await first.close();

  await using caller = createNode({ path: "caller", transport: memoryTransport() });
  await caller.start();
  const flows = workflows(caller, { state: storeState(root), runsMax: 0, pollMs: 20 });
  await flows.retryUndo(id);
  const undone: string[] = [];
  const executors = { refund: () => void undone.push("refund"), close: () => void undone.push("close") };
  workflows(root, { executors, pollMs: 20 });
  await expect(flows.result(id, { timeoutMs: PATIENCE_MS })).rejects.toMatchObject({ undo: "completed" });
  expect(undone).toEqual(["refund", "close"]);
});
