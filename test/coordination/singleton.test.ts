/** One node in one of several processes, in virtual time. */
import { expect, test, vi } from "vitest";
import { elect, memoryLog, type Node, type Term } from "../../src/index.js";
import { singleton } from "../../src/services.js";
import { World } from "../tree/node/kit.js";
import { ENGINES } from "./engines.js";

test.for(ENGINES)(
  "$name: one of several processes runs the node; after its end another one does, at once, or after a pause the same",
  async (engine) => {
    const world = new World();
    const log = await engine.open(world);
    const nodes: Node[] = [];
    const create = (): Node => {
      expect(nodes.every((node) => node.status.state === "DISCONNECTED")).toBe(true);
      const node = world.node({ path: "billing" });
      nodes.push(node);
      return node;
    };
    const stand = (id: string) => singleton("billing", { log, id, create, clock: world.clock });
    const a = stand("a");
    await world.until(() => nodes.length === 1 && nodes[0]?.state === "SYNCHRONIZED");
    const b = stand("b");
    await world.run(1_000);
    expect([a.node === null, b.node === null]).toEqual([false, true]);
    await world.settle(a.stop());
    const stoppedAtMs = world.nowMs;
    await world.until(() => b.node?.state === "SYNCHRONIZED");
    expect(world.nowMs - stoppedAtMs).toBeLessThan(100);
    void b.node?.stop();
    await world.until(() => nodes.length === 3 && nodes[2]?.state === "SYNCHRONIZED");
    expect(b.node).toBe(nodes[2]);
    await world.settle(b.stop());
    expect(b.node).toBeNull();
  },
);

test("a node that cannot be made is tried again after a pause, and the failure is told", async () => {
  const world = new World();
  const told = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  let attempts = 0;
  const create = (): Node => {
    if (++attempts < 3) throw new Error("no configuration");
    return world.node({ path: "billing" });
  };
  const one = singleton("billing", { log: memoryLog({ clock: world.clock }), create, clock: world.clock });
  await world.until(() => one.node?.state === "SYNCHRONIZED");
  expect(world.nowMs).toBeGreaterThanOrEqual(2_000);
  expect(told.mock.calls.map(([warning]) => String(warning))).toEqual([
    expect.stringContaining("no configuration"),
    expect.stringContaining("no configuration"),
  ]);
  told.mockRestore();
  await world.settle(one.stop());
});

// It had named itself as the runner before its wait, and in its next term took that for the end of the former one.
test("who loses its term while it waits for the former runner's lease still waits in the next one", async () => {
  const world = new World();
  const log = { ...memoryLog({ clock: world.clock }), silenceMs: 600 };
  const [first, second] = [world.process(), world.process()];
  const former = (await world.settle(elect("billing", { log, clock: first.clock }).next())).value as Term;
  await world.settle(
    former.decide(() => ({ result: null, changes: [{ table: "$singleton", key: "runner", value: "a" }] })),
  );
  former.resign();
  const one = singleton("billing", { log, create: () => world.node({ path: "billing" }), clock: second.clock });
  await world.run(2_000);
  second.stop();
  await world.run(1_000);
  second.continue();
  await world.until(() => one.node !== null);
  expect(world.nowMs).toBeGreaterThan(log.leaseMs);
  await world.settle(one.stop());
});

// It stayed named as the runner, and others waited for a whole lease.
test("where one process cannot make the node, another runs it at once", async () => {
  const world = new World();
  using told = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  const options = { log: memoryLog({ clock: world.clock }), clock: world.clock };
  singleton("billing", { ...options, create: () => expect.fail("no configuration") });
  await world.until(() => told.mock.calls.length > 0);
  const other = singleton("billing", { ...options, create: () => world.node({ path: "billing" }) });
  await world.run(500);
  expect(other.node?.state).toBe("SYNCHRONIZED");
});
