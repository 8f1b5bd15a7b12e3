// A critical child is missing for long: work at its healthy siblings goes on.
import { createNode } from "fractal-tree";
import { SimulatedWorld } from "fractal-tree/testing";
import { verdict } from "./kit.js";
const world = new SimulatedWorld({ seed: 3 });
const p = world.process("p", (here) =>
  createNode({ path: "p", ...here, children: [{ id: "vital", critical: true }, { id: "c" }] }),
);
const build = (here: { clock: { setTimeout(run: () => void, ms: number): unknown } }) => (): Promise<string> =>
  new Promise((resolve) => here.clock.setTimeout(() => resolve("report"), 12_000));
world.process("c", (here) => createNode({ path: "p.c", ...here, commands: { build: build(here) } }));
await world.run(500);
let status = "";
void p.tryCommand("c", "build", null, { timeoutMs: 40_000 }).then((outcome) => (status = outcome.status));
await world.until(() => status !== "", { withinMs: 60_000 });
verdict(status === "completed", status);
