// A test wraps the `check` of shared options, and passes on a situation of the type that this release has.
import assert from "node:assert/strict";
import { createNode } from "fractal-tree";
import { type Here, type MachineSituation, type MachineTestOptions, testNode } from "fractal-tree/testing";
import { createMachine } from "xstate";

const machine = createMachine({ initial: "idle", states: { idle: {} } });
const create = (here: Here) => createNode({ path: "desk", machine, ...here });
const seen = new Set<unknown>();
const shared: MachineTestOptions = { check: (_node, { view }) => seen.add(view.value) };

await testNode(create, { ...shared, check: (node, situation: MachineSituation) => shared.check?.(node, situation) });
await testNode(create, shared);
assert.deepEqual([...seen], ["idle"]);
