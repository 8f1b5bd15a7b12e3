/** What the log says of the last events of machines that keep talking while their parent stops. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { createNode, sendToNode } from "../../src/index.js";
import { listener, stage } from "./stage.js";

const sensorFor = (target: string) =>
  createMachine({
    initial: "on",
    states: { on: { after: { 3: { target: "on", reenter: true, actions: sendToNode(target, { type: "tick" }) } } } },
  });

function dropWarnings() {
  const warnings: object[] = [];
  const warn = (fields: { event?: string }) => void (fields.event === "machine.dropped" && warnings.push(fields));
  return { warnings, logger: { debug() {}, info() {}, warn, error() {} } };
}

async function warningsAtStop(target: string, { isSensorRemote = false } = {}) {
  const { world, add } = stage();
  const { warnings, logger } = dropWarnings();
  const machine = sensorFor(target);
  const start = world.starter((here, { path }) => createNode({ path, ...here, logger, machine }));
  const { heard, machine: counter } = listener();
  const sensor = isSensorRemote ? { id: "sensor" } : { id: "sensor", start };
  const display = { id: "display", machine: counter, children: [{ id: "lamp", machine: counter }] };
  const plant = add("plant", { logger, machine: counter, children: [sensor, display] });
  if (isSensorRemote) add("plant.sensor", { logger, machine });
  await world.run(1_000);
  expect(heard.length).toBeGreaterThan(100);
  void plant.stop();
  await world.run(isSensorRemote ? 45_000 : 15_000);
  return warnings;
}

it.for(["plant", "plant.display", "plant.display.lamp"])(
  "has no warning if the sender and the target %s both end with the parent",
  async (target) => {
    expect(await warningsAtStop(target)).toEqual([]);
  },
);

it("has a warning if the sender goes on", async () => {
  expect(await warningsAtStop("plant.display", { isSensorRemote: true })).not.toEqual([]);
});

/** A plant stops while events of its line wait for a robot, which has joined that line and is away. */
async function stopWhileRobotIsAway({ hasParent }: { readonly hasParent: boolean }) {
  const { world, add } = stage();
  const { heard, machine } = listener();
  const { warnings, logger } = dropWarnings();
  const send = sendToNode("site.plant.line.robot", { type: "weld" });
  const sender = createMachine({ after: { 7_000: { actions: send } } });
  const site = add("site", { children: [{ id: "plant" }] });
  const plant = add("site.plant", { logger, children: [{ id: "line", machine: sender, children: [{ id: "robot" }] }] });
  const robot = add("site.plant.line.robot", { machine });
  await world.run(5_000);
  void robot.stop();
  if (!hasParent) void site.stop();
  await world.run(3_000);
  void plant.stop();
  await world.run(3_000);
  world.restart("site.plant");
  world.restart("site.plant.line.robot");
  await world.run(3_500);
  return { heard: heard.length, warnings: warnings.length };
}

it("hands over the events for a node that has joined a child", async () => {
  expect(await stopWhileRobotIsAway({ hasParent: true })).toEqual({ heard: 1, warnings: 0 });
});

it("has a warning if no parent takes the events for a node that has joined a child", async () => {
  expect(await stopWhileRobotIsAway({ hasParent: false })).toEqual({ heard: 0, warnings: 1 });
});
