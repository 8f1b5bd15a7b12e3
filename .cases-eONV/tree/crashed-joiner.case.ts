// A child that joined under a name of its own dies for good: it is forgotten in time, and its parent is whole again.
import { createNode } from "fractal-tree";
import { SimulatedWorld } from "fractal-tree/testing";
import { verdict } from "./kit.js";
const world = new SimulatedWorld({ seed: 7 });
const p = world.process("p", (here) => createNode({ path: "p", ...here }));
for (const id of ["w0", "w1", "w2"]) world.process(id, (here) => createNode({ path: `p.${id}`, ...here }));
await world.until(() => p.children().filter(({ link }) => link === "alive").length === 3, { withinMs: 5_000 });
world.kill("w0");
await world.run(15 * 60_000);
verdict(p.state === "SYNCHRONIZED" && p.children().length === 2, [
  p.state,
  p.children().map(({ id, link }) => `${id} ${link}`),
]);
