// Code in the same process listens to what a node's machine emits. It needs no server.
import { createNode, machineAt, memoryTransport } from "fractal-tree";
import { emit, setup } from "xstate";

const door = setup({
  types: { emitted: {} as { type: "rang"; floor: number } },
  actions: { listen: () => {} },
}).createMachine({
  entry: "listen",
  on: { press: { actions: emit({ type: "rang", floor: 3 }) } },
});

const machine = door.provide({
  actions: { listen: ({ self }) => self.on("rang", (event) => console.log(event.floor)) },
});
const node = createNode({ path: "door", transport: memoryTransport(), machine });
await node.start();
await machineAt(node, "door").send({ type: "press" }); // prints 3
await node.stop();
