/** Bursts of events, and what a child that has sent events costs at its end. */
import { expect, it } from "vitest";
import { type AnyEventObject, createMachine, enqueueActions } from "xstate";
import { createNode, machineAt, type Node, sendToNode } from "../../src/index.js";
import { exits } from "../../src/tree/node/caller/exits.js";
import { listener, numbered, stage } from "./stage.js";

/** `hq.importer` sends `count` numbered events to `to` in one step. The root listens. */
async function importer(children: readonly { id: string; critical: boolean }[] = []) {
  const all = stage();
  const { heard, machine } = listener();
  const burst = enqueueActions(({ event, enqueue }) => {
    const { to, count } = event as AnyEventObject;
    for (const each of numbered(count)) enqueue(sendToNode(to, each) as never);
  });
  all.add("hq", { machine, children });
  const sender = all.add("hq.importer", { machine: createMachine({ on: { burst: { actions: burst } } } as never) });
  await all.world.run(5_000);
  const send = (to: string, count: number): void =>
    void machineAt(sender, "hq.importer").send({ type: "burst", to, count });
  return { ...all, heard, send };
}

const isInOrder = (events: readonly AnyEventObject[]): boolean => events.every(({ n }, index) => n === index);

it("delivers all of a burst to a target that answers", async () => {
  const { world, heard, send, logged } = await importer();
  send("hq", 12_000);
  await world.run(20_000);
  expect([heard.length, isInOrder(heard)]).toEqual([12_000, true]);
  expect(logged("machine.dropped")).toHaveLength(0);
});

it("keeps a burst for a target that is found absent", async () => {
  const { world, add, send } = await importer([{ id: "site", critical: false }]);
  send("hq.site", 12_000);
  await world.run(1_000);
  const { heard, machine } = listener();
  add("hq.site", { machine });
  await world.run(10_000);
  expect([heard.length, isInOrder(heard)]).toEqual([12_000, true]);
});

it.each([
  ["has sent only events", 0, false],
  ["has also made a request", 1, true],
])("a local child that %s causes %i notices to the ancestors at its end", async (_, expected, makesRequest) => {
  const { world, add, logger } = stage();
  const { heard, machine } = listener();
  const ends: unknown[] = [];
  const requests = { ping: () => {}, [exits.ended.command]: (input: unknown) => void ends.push(input) };
  add("hq", { machine, requests });
  let till: Node | undefined;
  const store = world.process("hq.store", (here) => {
    const seller = createMachine({ entry: sendToNode("hq", { type: "sale" }) });
    const start = (): Node => (till = createNode({ path: "hq.store.till", ...here, logger, machine: seller }));
    return createNode({ path: "hq.store", ...here, logger, children: [{ id: "till", start }] });
  });
  await world.run(5_000);
  if (makesRequest) void till?.request("ping");
  await world.run(1_000);
  void store.terminateChild("till");
  await world.run(5_000);
  expect(heard).toEqual([{ type: "sale" }]);
  expect(ends).toHaveLength(expected);
});
