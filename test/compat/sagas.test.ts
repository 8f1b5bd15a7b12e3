/** Release 0.5.0 and this one re-run each other's failed runs. */
import { expect, it, onTestFinished, vi } from "vitest";
import { createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting } from "../../src/services.js";
import { type Executor, storeState, workflows } from "../../src/workflows.js";
import { WAIT } from "./expectations.js";
import { loadRelease } from "./releases.js";

async function bothReleases() {
  const previous = await loadRelease("d39edd44");
  const root = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  const oldNode = previous.createNode({ path: "old", transport: previous.memoryTransport() });
  await Promise.all([root.start(), oldNode.start()]);
  onTestFinished(async () => {
    await oldNode.stop();
    await root.stop();
  });
  const flaky = vi.fn<Executor>().mockRejectedValueOnce(Object.assign(new Error("lost"), { code: "ECONNRESET" }));
  const options = { executors: { flaky, ok: () => {} }, pollMs: 20 };
  return { root, flaky, options, startOld: () => previous.workflows(oldNode, { state: storeState(root), ...options }) };
}

it("keeps the key of a step that 0.5.0 runs before and after the re-run", async () => {
  const { root, flaky, startOld } = await bothReleases();
  const old = startOld();
  await expect(old.run([{ id: "flaky" }], { id: "order" })).rejects.toThrow("lost");
  await workflows(root, { runsMax: 0 }).rerun("order");
  await old.result("order", WAIT);
  const keys = flaky.mock.calls.map(([{ idempotencyKey }]) => idempotencyKey);
  expect(keys).toEqual([keys[0], keys[0]]);
});

it.each([{}, { map: { over: [0, 1] } }])(
  "0.5.0 repeats a useless wait that this release has ended: %j",
  async (fields) => {
    const { root, options, startOld } = await bothReleases();
    const flows = workflows(root, options);
    const id = await flows.start([
      { id: "pay", type: "ok", undo: "ok" },
      { id: "flaky", dependencies: ["pay"] },
      { id: "approve", signal: "approval", ...fields },
      { id: "ship", type: "ok", dependencies: ["flaky", "approve"] },
    ]);
    await expect(flows.result(id, WAIT)).rejects.toMatchObject({ undo: "completed" });
    await flows.close();
    const old = startOld();
    await old.rerun(id);
    await old.signal(id, "approval");
    expect((await old.result(id, WAIT)).steps["ship"]?.status).toBe("completed");
  },
);
