/** The events that still wait in a replica when it stops, in virtual time. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { createNode, sendToNode } from "../../../src/index.js";
import { SimulatedWorld } from "../../../src/testing/index.js";
import { Replicas } from "../../simulation/events/replicas.js";

test("a replica that stops hands over its events for an absent node below the root", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const replicas = new Replicas(world);
  const got: number[] = [];
  const printer = createMachine({ on: { print: { actions: ({ event }) => got.push(event.page) } } });
  const print = (page: number) => ({ actions: sendToNode("shop.printer", { type: "print", page }) });
  const desk = createMachine({ after: { 5_000: print(1), 5_500: print(2), 6_000: print(3) } });
  const start = (id: string, options: object, root = {}) => {
    const host = world.network.host(id);
    const parts = { node: { random: host.random }, root: { random: host.random, ...root } };
    return replicas.start(host, id, { name: "shop", logger: "silent", parts, ...options });
  };
  start("one", { canBeRoot: true }, { children: [{ id: "printer" }], authorize: () => true });
  const sender = start("two", { canBeRoot: false, children: [{ id: "desk", machine: desk }] });
  const startPrinter = (name: string) =>
    world.process(name, (here) => createNode({ path: "shop.printer", ...here, logger: "silent", machine: printer }));
  const first = startPrinter("first");
  await world.run(3_000);
  void first.stop();
  await world.run(5_000);
  void sender.stop();
  await world.run(3_000);
  startPrinter("second");
  await world.run(5_000);
  expect(got).toEqual([1, 2, 3]);
});
