/** Release 13405a03 beside a run that this one has stopped for the failed undo of a child. */
import { expect, it, onTestFinished } from "vitest";
import { createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting } from "../../src/services.js";
import { sequential, type StepDefinition, storeState, workflows } from "../../src/workflows.js";
import { WAIT } from "./expectations.js";
import { loadRelease } from "./releases.js";

async function stoppedRun(fields: Partial<StepDefinition>) {
  const previous = await loadRelease("13405a03");
  const root = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  const oldNode = previous.createNode({ path: "old", transport: previous.memoryTransport() });
  await Promise.all([root.start(), oldNode.start()]);
  onTestFinished(async () => {
    await oldNode.stop();
    await root.stop();
  });
  const refuse = () => Promise.reject(new Error("refused"));
  const flows = workflows(root, { executors: { open: () => {}, charge: () => {}, ship: refuse, refund: refuse } });
  const workflow = sequential({ id: "charge", undo: { type: "refund", retry: { maxAttempts: 1 } } }, "ship");
  const id = await flows.start(sequential({ id: "open", undo: "close" }, { id: "order", workflow, ...fields }));
  await expect(flows.result(id)).rejects.toMatchObject({ undo: "failed" });
  await flows.close();
  const undone: string[] = [];
  const executors = { refund: () => void undone.push("refund"), close: () => void undone.push("close") };
  return {
    id,
    undone,
    root,
    executors,
    old: previous.workflows(oldNode, { state: storeState(root), executors, pollMs: 20 }),
  };
}

it("release 13405a03 rejects a re-run of that run, and finishes its undo in order", async () => {
  const { id, old, undone } = await stoppedRun({});
  await expect(old.rerun(id)).rejects.toThrow("call retryUndo()");
  await old.retryUndo(id);
  await expect(old.result(id)).rejects.toMatchObject({ undo: "completed" });
  expect(undone).toEqual(["refund", "close"]);
});

it("release 13405a03 does not load the run if it would run the undo of the parent's step instead", async () => {
  const { id, old } = await stoppedRun({ undo: "close" });
  await expect(old.get(id)).rejects.toThrow("format 3");
  expect(await old.list({ ids: [id] })).toMatchObject([{ undo: "failed" }]);
});

it("this release takes that run up when a process that runs no steps retries its undo", async () => {
  const { id, old, root, executors, undone } = await stoppedRun({ undo: "close" });
  await old.close();
  await using caller = createNode({ path: "caller", transport: memoryTransport() });
  await caller.start();
  const flows = workflows(caller, { state: storeState(root), runsMax: 0, pollMs: 20 });
  await flows.retryUndo(id);
  workflows(root, { executors, pollMs: 20 });
  await expect(flows.result(id, WAIT)).rejects.toMatchObject({ undo: "completed" });
  expect(undone).toEqual(["refund", "close"]);
});
