// A generated test of all three kinds of machines. Run it with `npx tsx --test examples/devices/generated.test.ts`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { createNode } from "fractal-tree";
import { sendToActor } from "fractal-tree/app";
import { type Here, testNode } from "fractal-tree/testing";
import { createMachine } from "xstate";
import { charger } from "./charger.js";
import type { Frame } from "./protocol.js";
import { account, session } from "./session.js";
import { sites } from "./site.js";

const report = (frame: Frame) => sendToActor(charger, "cp-1", { type: "received", text: JSON.stringify(frame) });

// Samples go only to the tested node. So its machine plays the device, which repeats its last frame.
const device = createMachine({
  initial: "charging",
  states: {
    charging: {
      on: {
        read: { actions: report({ type: "meter", session: "s-1", wh: 1_000, askedAtMs: 0 }) },
        unplug: "unplugged",
      },
    },
    unplugged: {
      entry: report({ type: "finished", session: "s-1", wh: 5_000 }),
      after: { 5_000: { target: "unplugged", reenter: true } },
    },
  },
});
const createGrid = (here: Here) =>
  createNode({ path: "grid", machine: device, children: [{ ...sites, singleton: false }], ...here });

await test("every session is billed once, whatever is late, lost or crashes", async () => {
  await testNode(createGrid, {
    subtree: true,
    races: true,
    maxSteps: 500,
    events: [{ type: "read" }, { type: "unplug" }],
    actors: [
      { kind: charger, id: "cp-1", input: { id: "cp-1", site: "north", socket: { send() {} } } },
      { kind: session, id: "s-1", input: { id: "s-1", charger: "cp-1", account: "ada" } },
      account,
    ],
    // A bill is for no reading, for the meter's, or for the last one. A sum of two would be another amount.
    check: (_node, { views }) => assert.ok([undefined, 0, 40, 200].includes(views["account/ada"]?.context.cents)),
    eventually: (_node, { views }) => "account/ada" in views,
  });
});
