/** The mistakes of a first program get an error or a warning that names the remedy. */
import { expect, it } from "vitest";
import { createActor, createMachine, fromCallback, setup } from "xstate";
import { createNode, memoryTransport } from "../../src/index.js";
import { stage } from "./stage.js";

const machine = createMachine({});

it.each([
  [{ machine: createActor(machine) }, "got an actor; pass the machine itself"],
  [{ machine: setup({}) }, "got the result of setup(); call its createMachine()"],
  [{ machine: fromCallback(() => {}) }, "wrap it in createMachine({ invoke: { src } })"],
  [{ machine: { initial: "a", states: { a: {} } } }, "pass it to createMachine()"],
  [{ machine, args: 1 }, "a machine takes input instead"],
  [{ machine, id: "BRK.B" }, "1 to 64 characters of A-Z a-z 0-9 _ -"],
])("child %# is rejected", (child, remedy) => {
  const children = [{ id: "a", ...child }] as never;
  expect(() => createNode({ path: "hq", transport: memoryTransport(), children })).toThrow(remedy);
});

it.each([
  [{ template: { machine } }, { id: "a", input: 1 }, "give args instead"],
  [{}, { id: "a", args: 1 }, "supervision.template must be given"],
])("startChild %# is rejected", async (supervision, child, remedy) => {
  await using node = createNode({ path: "hq", transport: memoryTransport(), supervision });
  await node.start();
  await expect(node.startChild(child as never)).rejects.toThrow(remedy);
});

it("startChild without a template warns once, unless the child is called remote or joins", async () => {
  const { world, add, logged } = stage();
  const hq = add("hq");
  await world.run(1_000);
  await hq.startChild({ id: "remote", remote: true });
  for (const id of ["joins", "lost", "other"]) await hq.startChild({ id });
  add("hq.joins");
  await world.run(10_000);
  expect(logged("child.notStarted")).toMatchObject([{ id: "lost" }]);
});

it.each([
  [1_000, 0],
  [5_000, 1],
])("until, %i ms before start, warns %i times and resolves", async (beforeMs, count) => {
  const { world, logger, logged } = stage();
  const node = createNode({ path: "hq", transport: memoryTransport(), clock: world.clock, logger });
  const ready = node.until("SYNCHRONIZED");
  await world.run(beforeMs);
  void node.start();
  await world.run(5_000);
  await ready;
  expect(logged("node.notStarted")).toHaveLength(count);
});
