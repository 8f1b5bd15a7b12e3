/** A confined child cannot send a machine the events that the machine's own node sends. */
import { expect, it } from "vitest";
import { createMachine, sendParent } from "xstate";
import { z } from "zod";
import { machineAt, pool, sendToNode } from "../../../src/index.js";
import { CONFINED, MACHINE_SEND } from "../../../src/tree/protocol/machine-events.js";
import { listener, stage } from "../../machine-nodes/stage.js";

const NODE_EVENTS = ["node.child", "node.childFailed", "node.document", "node.state"].map((type) => ({ type }));
const [FIRST, LAST] = [{ type: "usage" }, { type: "node.lowStock" }];
const MIXED = [FIRST, ...NODE_EVENTS, LAST];
const FORGED = { type: "node.document" };
const INVALID = { handlerCode: "MACHINE_EVENT_INVALID" };

const confine = (id: string) => (id === "shop" ? { calls: ["*"] } : "trusted");

/** Sends `MIXED` in one step, to the parent unless it has a target. */
function sender(target?: string) {
  const actions = MIXED.map((event) => (target === undefined ? sendParent(event) : sendToNode(target, event)));
  return createMachine({ after: { 3_000: { actions } } } as never);
}

/** `hq` listens, and confines its child `shop`. */
async function office(options: object = {}) {
  const all = stage();
  const { heard, machine } = listener();
  all.add("hq", { machine, confine, ...options });
  const shop = all.add("hq.shop");
  await all.world.run(3_000);
  const send = async (event: object, meta?: Record<string, string>): Promise<unknown> => {
    const outcome = shop.call("hq", MACHINE_SEND, event, meta && { meta }).catch((error: unknown) => error);
    await all.world.run(1_000);
    return outcome;
  };
  return { ...all, shop, heard, send };
}

it.each([
  ["its parent", "hq.shop", "hq"],
  ["a sibling", "hq.shop", "hq.billing"],
  ["a sibling, from a descendant", "hq.shop.till", "hq.billing"],
])("rejects only the node's events in a batch for %s", async (_, from, to) => {
  const { world, add, logged } = stage();
  const { heard, machine } = listener();
  const machines = { [from]: sender(to === "hq" ? undefined : to), [to]: machine };
  for (const path of ["hq", "hq.billing", "hq.shop", "hq.shop.till"])
    add(path, { ...(path in machines && { machine: machines[path] }), ...(path === "hq" && { confine }) });
  await world.run(6_000);
  expect(heard).toEqual([FIRST, LAST]);
  expect(logged("child.rejected")).toMatchObject([{ path: to, child: "hq.shop" }]);
  expect(logged("machine.dropped")[0]).toMatchObject({ path: from, target: to });
});

it("rejects them above a trusted node that relays them, and in the parent's own process", async () => {
  const { world, add } = stage();
  const { heard, machine } = listener();
  add("hq", { machine });
  add("hq.west", { confine, children: [{ id: "shop", machine: sender("hq") }] });
  await world.run(6_000);
  expect(heard).toEqual([FIRST, LAST]);
});

it("rejects them at the member of a pool", async () => {
  const { world, add } = stage();
  const { heard, machine } = listener();
  add("hq", { confine, children: [pool("desks")] });
  add("hq.desks.one", { machine });
  add("hq.shop", { machine: sender("hq.desks") });
  await world.run(6_000);
  expect(heard).toEqual([FIRST, LAST]);
});

it("delivers them from a trusted child", async () => {
  const { world, add, heard } = await office();
  add("hq.own", { machine: sender() });
  await world.run(6_000);
  expect(heard).toEqual(MIXED);
});

it("fails machineAt().send, and says what to do", async () => {
  const { world, shop, heard } = await office();
  const outcome = machineAt(shop, "hq")
    .send(FORGED)
    .catch((error: unknown) => error);
  await world.run(1_000);
  expect(await outcome).toMatchObject({
    code: "MACHINE_EVENT_INVALID",
    message: expect.stringContaining("a type of your own"),
  });
  expect(heard).toEqual([]);
});

it("checks the type that the schema returns", async () => {
  const swap = ({ type }: { type: string }) => (type === FORGED.type ? FIRST : FORGED);
  const { send, heard } = await office({ machineOptions: { events: z.object({ type: z.string() }).transform(swap) } });
  expect(await send(FIRST)).toMatchObject(INVALID);
  await send(FORGED);
  expect(heard).toEqual([FIRST]);
});

it("replaces a header that the child has set itself", async () => {
  const { send, logged } = await office();
  expect(await send(FORGED, { [CONFINED]: "hq.other" })).toMatchObject(INVALID);
  expect(logged("child.rejected")).toMatchObject([{ child: "hq.shop" }]);
});

it("rejects an event whose headers leave no space for the parent's", async () => {
  const headers = (length: number) => Object.fromEntries(Array.from({ length }, (_, index) => [`h${index}`, ""]));
  const { send, heard } = await office();
  expect(await send(FIRST, headers(32))).toMatchObject({ code: "FORBIDDEN" });
  expect(await send(FORGED, headers(31))).toMatchObject(INVALID);
  await send(LAST, headers(31));
  expect(heard).toEqual([LAST]);
});
