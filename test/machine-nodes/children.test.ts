/** The children of a node's machine. */
import { expect, it, onTestFinished } from "vitest";
import { type AnyStateMachine, assign, createMachine, fromCallback, fromPromise } from "xstate";
import { createNode, machineAt, type MachineOptions, memoryTransport } from "../../src/index.js";

async function finalContext(machine: AnyStateMachine, machineOptions: MachineOptions = {}): Promise<unknown> {
  const node = createNode({ path: "shop", transport: memoryTransport(), machine, machineOptions });
  onTestFinished(() => node.stop());
  await node.start();
  return (await machineAt(node, "shop").until("ready")).context;
}

it("find the top machine by its systemId", async () => {
  const src = fromCallback(({ system }) => void system.get("top").send({ type: "found" }));
  const states = { waiting: { invoke: { src }, on: { found: "ready" } }, ready: {} };
  expect(await finalContext(createMachine({ initial: "waiting", states }), { systemId: "top" })).toEqual({});
});

it("may resolve with a value that cannot be sent", async () => {
  const machine = createMachine({
    context: { size: 0 },
    invoke: {
      src: fromPromise(async () => new Set([1, 2])),
      onDone: { target: ".ready", actions: assign({ size: ({ event }) => event.output.size }) },
    },
    initial: "waiting",
    states: { waiting: {}, ready: {} },
  });
  expect(await finalContext(machine)).toEqual({ size: 2 });
});
