/** A failed node waits for the calls that it has accepted, but not for its watches of machines. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { createNode, machineAt, type Node, type StartContext } from "../../src/index.js";
import { stage } from "./stage.js";

const tank = createMachine({
  initial: "empty",
  states: { empty: { on: { fill: "filling" } }, filling: { after: { 2_000: "full" } }, full: {} },
});

async function plantWithDesk() {
  const { world, add } = stage();
  const desks: Node[] = [];
  function start({ path, transport, clock, random }: StartContext): Node {
    async function fill(): Promise<unknown> {
      await machineAt(desk, "plant.tank").send({ type: "fill" });
      return (await machineAt(desk, "plant.tank").until("full")).value;
    }
    const desk: Node = createNode({ path, transport, clock, random, commands: { fill } });
    desks.push(desk);
    return desk;
  }
  const children = [
    { id: "tank", machine: tank },
    { id: "desk", start },
  ];
  const plant = add("plant", { children });
  await world.run(1_000);
  return { world, plant, desks, desk: desks[0] as Node };
}

async function watchTank(desk: Node): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of machineAt(desk, "plant.tank").watch()) values.push(value);
  return values;
}

test("a failed node that watches a machine is restarted at once", async () => {
  const { world, desk, desks } = await plantWithDesk();
  const watched = watchTank(desk);
  await world.run(100);
  desk.fail("its prices are stale");
  await world.run(1_000);
  expect(desks).toHaveLength(2);
  expect(await watched).toEqual(["empty"]);
});

test("a failed node first answers a call that awaits a state, and is then restarted at once", async () => {
  const { world, plant, desk, desks } = await plantWithDesk();
  void watchTank(desk);
  const answer = plant.command("desk", "fill");
  await world.run(500);
  desk.fail("its prices are stale");
  await world.run(2_500);
  expect(desks).toHaveLength(2);
  expect(await answer).toBe("full");
});

test("a failed node finishes an ordinary call of its own", async () => {
  const { world, plant, desk } = await plantWithDesk();
  const book = (): Promise<string> => new Promise((resolve) => world.clock.setTimeout(() => resolve("booked"), 2_000));
  const start = ({ path, transport, clock, random }: StartContext): Node =>
    createNode({ path, transport, clock, random, commands: { book } });
  void plant.startChild({ id: "ledger", start });
  await world.run(100);
  const answer = desk.call("plant.ledger", "book");
  await world.run(100);
  desk.fail("its prices are stale");
  await world.run(3_000);
  expect(await answer).toBe("booked");
});
