/** Children with a machine that have children of their own, and the types of their declarations. */
import { expect, expectTypeOf, it } from "vitest";
import { setup } from "xstate";
import { machineAt, type MachineChildSpec } from "../../src/index.js";
import { stage } from "./stage.js";

const door = setup({ types: { input: {} as { floor: number }, context: {} as { floor: number } } }).createMachine({
  context: ({ input }) => input,
});

it("a child with a machine starts its declared children and those of its list", async () => {
  const { world, add } = stage();
  const lift = {
    id: "lift",
    machine: door,
    input: { floor: 1 },
    children: [{ id: "front", machine: door, input: { floor: 2 } }],
    supervision: { template: { machine: door } },
    machineOptions: { children: ({ context }) => [{ id: "rear", args: { floor: context.floor + 2 } }] },
  } satisfies MachineChildSpec<typeof door>;
  const tower = add("tower", { children: [lift] });
  await world.run(1_000);
  const views = Promise.all(["front", "rear"].map((id) => machineAt(tower, `tower.lift.${id}`).get()));
  await world.run(1_000);
  expect((await views).map(({ context }) => context)).toEqual([{ floor: 2 }, { floor: 3 }]);
});

it("the declaration's type checks the machine's input", () => {
  type Spec = MachineChildSpec<typeof door>;
  expectTypeOf({ id: "a", machine: door, input: { floor: 1 } }).toExtend<Spec>();
  expectTypeOf({ id: "a", machine: door, input: { floor: "1" } }).not.toExtend<Spec>();
  expectTypeOf({ id: "a", machine: door }).not.toExtend<Spec>();
  expectTypeOf({ id: "a", machine: door }).toExtend<MachineChildSpec>();
});
