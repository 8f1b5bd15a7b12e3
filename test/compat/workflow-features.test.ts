/** Release fb408a5 must not misread a run that uses features which it does not know. */
import { expect, it, onTestFinished } from "vitest";
import { createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting } from "../../src/services.js";
import { sequential, storeState, workflows } from "../../src/workflows.js";
import { loadRelease } from "./releases.js";

it("release fb408a5 changes nothing in a run with an undo, and still continues a run without one", async () => {
  const previous = await loadRelease("fb408a5");
  const root = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  const oldNode = previous.createNode({ path: "old", transport: previous.memoryTransport() });
  await Promise.all([root.start(), oldNode.start()]);
  onTestFinished(async () => {
    await oldNode.stop();
    await root.stop();
  });
  const done: string[] = [];
  const executors = { pay: () => {}, refund: () => void done.push("refund") };
  const flows = workflows(root, { executors });
  const wait = { id: "wait", signal: "go" };
  const saga = await flows.start(sequential({ id: "pay", undo: "refund" }, wait));
  const plain = await flows.start(sequential("pay", wait));
  await expect.poll(() => flows.list({ waitsFor: "signal:go" })).toHaveLength(2);
  const { version } = await flows.get(saga);

  const old = previous.workflows(oldNode, { state: storeState(root), executors, onError: () => {} });
  await old.signal(plain, "go");
  expect((await old.result(plain)).status).toBe("completed");
  await expect(old.cancel(saga)).rejects.toThrow("it was not done");
  expect((await flows.get(saga)).version).toBe(version);

  await flows.cancel(saga);
  await expect(flows.result(saga)).rejects.toThrow("was cancelled");
  expect(done).toEqual(["refund"]);
});
