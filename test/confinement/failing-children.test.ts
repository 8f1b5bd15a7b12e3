/** A confined or autonomous child makes its parent DEGRADED at most, unless it is critical. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { machineAt } from "../../src/index.js";
import { puppet, stage } from "../machine-nodes/stage.js";

const confine = () => ({});

function office(options: object) {
  const all = stage();
  const hq = all.add("hq", options);
  const states = new Set<string>();
  hq.on("state.changed", () => states.add(hq.state));
  return { ...all, hq, hasFailed: () => states.has("FAILED") };
}

it.each([
  ["an autonomous", false, {}, { autonomous: true }, {}],
  ["a confined", false, { confine }, {}, {}],
  ["a trusted", true, { confine: () => "trusted" }, {}, {}],
  ["a critical autonomous", true, {}, { autonomous: true }, { critical: true }],
  ["a critical confined", true, { confine }, {}, { critical: true }],
])("%s child that is cut off fails its parent: %s", async (_, fails, ofParent, ofChild, spec) => {
  const { world, add, hq, hasFailed } = office({ ...ofParent, children: [{ id: "a", remote: true, ...spec }] });
  add("hq.a", ofChild);
  await world.run(5_000);
  world.network.partition(["hq"], ["hq.a"]);
  await world.run(60_000);
  expect(hasFailed()).toBe(fails);
  if (!fails) expect(hq.state).toBe("DEGRADED");
  world.network.heal();
  await world.run(120_000);
  expect(hq.state).toBe("SYNCHRONIZED");
});

it("starts without its confined children", async () => {
  const { world, hq, hasFailed } = office({ confine, children: [{ id: "a", remote: true }] });
  await world.run(60_000);
  expect([hq.state, hasFailed()]).toEqual(["DEGRADED", false]);
});

it("lets a confined child that keeps crashing cool down, and leaves its sibling alone", async () => {
  let starts = 0;
  const sibling = createMachine({ entry: () => void starts++ });
  const children = [
    { id: "cart", machine: sibling },
    { id: "plugin", machine: puppet() },
  ];
  const { world, hq, hasFailed } = office({ confine, children });
  for (let crash = 0; crash < 20; crash++) {
    await world.run(500);
    machineAt(hq, "hq.plugin")
      .send({ type: "crash" }, { timeoutMs: 400 })
      .catch(() => {});
  }
  await world.run(90_000);
  expect([hasFailed(), starts, hq.state]).toEqual([false, 1, "SYNCHRONIZED"]);
});
