/** A root that hosts services and two leaves, all with the same telemetry, in virtual time. */
import { createMachine } from "xstate";
import { actorKind, actors, memoryActors } from "../../../src/actors.js";
import { machineAt, memoryLog, type Telemetry } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import { World, type WorldNodeOptions } from "../../tree/node/kit.js";

export async function measuredTree(telemetry: Telemetry | readonly Telemetry[], leaf: Partial<WorldNodeOptions> = {}) {
  const world = new World();
  const shop = world.node({ path: "shop", telemetry, ...hosting(memoryLog({ clock: world.clock })) });
  const [a, b] = [
    world.node({ path: "shop.a", telemetry, ...leaf }),
    world.node({ path: "shop.b", telemetry, ...leaf }),
  ];
  await world.settle(shop.start());
  await world.up(shop, a, b);
  await world.until(() => shop.status.available === 3);
  return { world, shop, a, b };
}

const doorMachine = createMachine({
  id: "door",
  initial: "shut",
  states: { shut: { on: { open: "open" } }, open: { after: { 50: "shut" } } },
});
const door = actorKind("door", doorMachine);

/** Opens a door that is a node and one that is a durable actor, and lets their timers shut them. */
export async function openDoors({ world, shop, a }: Awaited<ReturnType<typeof measuredTree>>): Promise<void> {
  await world.settle(shop.startChild({ id: "door", machine: doorMachine }));
  await world.settle(machineAt(shop, "shop.door").send({ type: "open" }));
  await world.settle(actors(a).host([door], { state: memoryActors() }));
  await world.settle(actors(shop).of(door).create("front"));
  await world.settle(actors(shop).of(door).send("front", { type: "open" }));
  await world.run(1_000);
  await world.settle(actors(shop).of(door).delete("front"));
}
