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

async function warningsAtStop(target: string, { isSensorRemote = false } = {}) {
  const { world, add } = stage();
  const warnings: object[] = [];
  const warn = (fields: { event?: string }) => void (fields.event === "machine.dropped" && warnings.push(fields));
  const logger = { debug() {}, info() {}, warn, error() {} };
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
