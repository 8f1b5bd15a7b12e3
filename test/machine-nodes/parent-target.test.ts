/** The target ".." of `sendToNode` reaches the node that `sendParent` reaches. */
import { expect, test } from "vitest";
import { createMachine, sendParent } from "xstate";
import { liveKind } from "../../src/app.js";
import { createNode, machineAt, type MachineAddress, pool, sendToNode } from "../../src/index.js";
import { SimulatedWorld, testApp, testNode } from "../../src/testing/index.js";

const PARENT: MachineAddress<{ type: "note"; n: number }> = "..";
const actions = [
  sendToNode(PARENT, { type: "note", n: 1 }),
  sendParent({ type: "note", n: 2 }),
  sendToNode(() => PARENT, { type: "note", n: 3 }),
];
const child = createMachine({ id: "child", on: { go: { actions } } });

function logbook() {
  const lines: string[] = [];
  return {
    lines,
    logger: { debug() {}, info() {}, warn: (_: object, text: string) => void lines.push(text), error() {} },
  };
}

function listener() {
  const heard: unknown[] = [];
  return { heard, machine: createMachine({ on: { note: { actions: ({ event }) => void heard.push(event["n"]) } } }) };
}

test.each([
  ["a supervised child", "hall.lift", { children: [{ id: "lift", machine: child }] }],
  ["a child in another process", "hall.lift", {}],
  ["a pool's member", "hall.lifts.one", { children: [pool("lifts")] }],
])("%s reaches its parent's machine, in order with sendParent", async (_, path, options) => {
  const world = new SimulatedWorld({ seed: 1 });
  const { heard, machine } = listener();
  const hall = world.process("hall", (here) =>
    createNode({ path: "hall", ...here, logger: "silent", machine, ...options }),
  );
  await world.run(1_000);
  if (hall.child("lift") === undefined)
    world.process("lift", (here) => createNode({ path, ...here, logger: "silent", machine: child }));
  await world.run(3_000);
  await Promise.all([machineAt(hall, path).send({ type: "go" }), world.run(3_000)]);
  expect(heard).toEqual([1, 2, 3]);
});

test("testNode delivers it within the subtree", async () => {
  const hall = createMachine({
    initial: "empty",
    states: { empty: { on: { note: "told" } }, told: { on: { reset: "empty" } } },
  });
  const children = [{ id: "lift", machine: createMachine({ entry: sendToNode(PARENT, { type: "note", n: 1 }) }) }];
  const create = (here: object) => createNode({ path: "hall", ...here, machine: hall, children } as never);
  const report = await testNode(create, { subtree: true, events: [{ type: "reset" }], maxSteps: 30 });
  expect(report).toMatchObject({ unreached: [], unknownTargets: [] });
});

test("a root and a live actor log that they have no parent, and go on", async () => {
  const machine = createMachine({ on: { go: { actions: sendToNode(PARENT, { type: "note", n: 1 }) } } });
  const ofRoot = logbook();
  const world = new SimulatedWorld({ seed: 1 });
  const hall = world.process("hall", (here) => createNode({ path: "hall", ...here, logger: ofRoot.logger, machine }));
  await world.run(1_000);
  const [view] = await Promise.all([machineAt(hall, "hall").send({ type: "go" }), world.run(3_000)]);
  const ofActor = logbook();
  await using app = await testApp({ name: "hall", logger: ofActor.logger });
  await (await app.live.of(liveKind("lift", machine)).start("a", undefined)).send({ type: "go" });
  await app.pass(3_000);
  expect(view.status).toBe("active");
  for (const { lines } of [ofRoot, ofActor]) expect(JSON.stringify(lines)).toContain("have no parent");
  expect(() => machineAt(hall, PARENT)).toThrow("only sendToNode takes");
});
