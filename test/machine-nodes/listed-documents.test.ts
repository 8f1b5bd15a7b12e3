/** The documents that a machine gives its listed children. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, createMachine } from "xstate";
import { createNode, machineAt, type MachineOptions, nodeDocument } from "../../src/index.js";
import { puppet, stage } from "./stage.js";

type DocumentOption = NonNullable<MachineOptions["document"]>;

/** `hq` lists `context.list`, each child in a process of its own if `isRemote`. `heard` has the events of all children. */
async function planner(document: DocumentOption, { isRemote = false, network = {} } = {}) {
  const all = stage(network);
  const heard: AnyEventObject[] = [];
  const hear = ({ event, context }: { event: AnyEventObject; context: { id: unknown } }): void =>
    void heard.push({ ...event, id: context.id });
  const machine = createMachine({
    context: ({ input }: { input: unknown }) => ({ id: input }),
    invoke: { src: nodeDocument },
    on: { "*": { actions: hear } },
  } as never);
  const start = all.world.starter((here, { path, args }) => createNode({ path, ...here, machine, input: args }));
  const hq = all.add("hq", {
    machine: puppet({ list: ["a", "b"], plan: { a: { price: 0 }, b: { price: 0 } } }),
    machineOptions: { children: ({ context }) => context.list.map((id: string) => ({ id, args: id })), document },
    supervision: { template: isRemote ? { start } : { machine } },
  });
  await all.world.run(5_000);
  heard.length = 0;
  const step = async (fields: object, forMs = 5_000): Promise<void> => {
    void machineAt(hq, "hq").send({ type: "step", ...fields });
    await all.world.run(forMs);
  };
  return { ...all, hq, heard, step };
}

const shared: DocumentOption = ({ context }) => context.plan.a.price;
const own: DocumentOption =
  ({ context }) =>
  (id: string) =>
    context.plan[id].price;

describe.each([
  ["shared", shared],
  ["own", own],
])("a %s document", (_, document) => {
  it.each([
    ["in this process", {}],
    ["over a lossy network", { isRemote: true, network: { drop: 0.1, reorder: true } }],
  ])("arrives before the events of its step, %s", async (_where, options) => {
    const { heard, step } = await planner(document, options);
    for (let price = 1; price <= 20; price++) {
      const plan = { a: { price }, b: { price } };
      await step({ context: { plan }, to: "a", events: [{ type: "sell" }] }, 2_000);
    }
    const types = heard.filter(({ id }) => id === "a").map(({ type }) => type);
    expect(types).toEqual(Array.from({ length: 20 }, () => ["node.document", "sell"]).flat());
  });
});

it("makes no document for a child that has left the list", async () => {
  const { heard, step, logged } = await planner(own);
  await step({ context: { list: ["a", "c"], plan: { a: { price: 1 }, c: { price: 3 } } } });
  expect(heard.map(({ id, document }) => `${id} ${document}`).toSorted()).toEqual(["a 1", "c 3"]);
  expect(logged("user.failed")).toEqual([]);
});
