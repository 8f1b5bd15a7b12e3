// Runs beside the blocks of the guide to confinement. It prints the events that a confined child's parent has applied.
import { createNode, machineAt, memoryTransport, nodeChildren } from "fractal-tree";
import { createMachine } from "xstate";
import { machineOptions } from "./machine-options.ts";

async function applied(options) {
  const seen = new Set();
  const see = ({ event }) => seen.add(`${event.type} ${event.id ?? event.document ?? event.calls}`);
  const on = { "node.child": { actions: see }, "node.document": { actions: see }, usage: { actions: see } };
  const machine = createMachine({ invoke: { src: nodeChildren }, on });
  const common = { transport: memoryTransport(), logger: "silent" };
  const confine = () => ({ calls: ["platform"] });
  const platform = createNode({ path: "platform", ...common, machine, confine, ...options });
  const plugin = createNode({ path: "platform.acme", ...common });
  await platform.start();
  await plugin.start();
  await plugin.until("SYNCHRONIZED");
  const parent = machineAt(plugin, "platform");
  await parent.send({ type: "node.child", id: "forged", status: "up" }, { idempotent: true }).catch(() => {});
  await parent.send({ type: "node.document", document: "forged" }).catch(() => {});
  await parent.send({ type: "usage", calls: 3 });
  while (!seen.has("node.child acme")) await new Promise(setImmediate);
  await platform.shutdownTree();
  return [...seen].toSorted((a, b) => a.localeCompare(b));
}

console.log(JSON.stringify({ withoutSchema: await applied({}), withSchema: await applied({ machineOptions }) }));
