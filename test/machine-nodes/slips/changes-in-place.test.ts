/** An `assign` changes the shared document or the list of children in place. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, assign, createMachine } from "xstate";
import { machineAt, type Node, nodeDocument, sendToNode } from "../../../src/index.js";
import { stage } from "../stage.js";

type Args = { context: Record<string, never>; event: AnyEventObject };

/** Each event `change` calls the test's next function with the context, and then pings `hq.a`. */
function changing(context: object) {
  const changes: ((context: never) => unknown)[] = [];
  const change = assign(({ context: own }: Args) => {
    changes.shift()?.(own as never);
    return { ...own };
  });
  const on = { change: { actions: [change, sendToNode("hq.a", { type: "ping" })] } };
  const send = (hq: Node, next: (context: never) => unknown): void => {
    changes.push(next);
    void machineAt(hq, "hq").send({ type: "change" });
  };
  return { machine: createMachine({ context, on } as never), send };
}

describe.each([0, 10_000])("a shared document with %i further bytes", (bytes) => {
  async function shop() {
    const { world, add } = stage();
    const heard: unknown[] = [];
    const hear = ({ event }: Args): void => void heard.push(event["document"]?.tea ?? event.type);
    const till = createMachine({ invoke: { src: nodeDocument }, on: { "*": { actions: hear } } } as never);
    const { machine, send } = changing({ prices: { tea: 1, notes: "x".repeat(bytes) } });
    const machineOptions = { document: ({ context }: Pick<Args, "context">) => context["prices"] };
    const hq = add("hq", { machine, machineOptions, children: [{ id: "a", machine: till }] });
    await world.run(1_000);
    const reprice = (tea: number) => send(hq, ({ prices }: { prices: { tea: number } }) => (prices.tea = tea));
    return { world, heard, reprice };
  }

  it("reaches the child before the step's event, and is not sent again without a change", async () => {
    const { world, heard, reprice } = await shop();
    for (const tea of [2, 3, 3, 4]) {
      reprice(tea);
      await world.run(1);
    }
    expect(heard).toEqual([1, 2, "ping", 3, "ping", "ping", 4, "ping"]);
  });

  it("reaches the child if it is first changed just after another step", async () => {
    const { world, heard, reprice } = await shop();
    for (const tea of [1, 2]) {
      reprice(tea);
      await world.run(1);
    }
    await world.run(100);
    expect(heard.filter((each) => each !== "ping")).toEqual([1, 2]);
  });
});

it("follows a list of children, and an entry of it, that is changed in place", async () => {
  const { world, add } = stage();
  const lives: string[] = [];
  const note = (what: string) => (args: Args) => void lives.push(`${what} ${args.context["name"]}`);
  const context = ({ input }: { input: string }) => ({ name: input });
  const job = createMachine({ context, entry: note("start"), on: { ping: { actions: note("ping") } } } as never);
  const { machine, send } = changing({ list: [] });
  const machineOptions = { children: (snapshot: Pick<Args, "context">) => snapshot.context["list"] };
  const hq = add("hq", { machine, machineOptions, supervision: { template: { machine: job } } } as never);
  type Context = { list: [{ id: string; args: string }] };
  const changes = [
    ({ list }: Context) => list.push({ id: "a", args: "first" }, { id: "b", args: "other" }),
    ({ list }: Context) => (list[0].args = "second"),
    ({ list }: Context) => list.pop(),
  ];
  await world.run(1_000);
  for (const change of changes) {
    send(hq, change);
    await world.run(2_000);
  }
  const expected = ["ping first", "ping second", "ping second", "start first", "start other", "start second"];
  expect([lives.toSorted(), hq.whichChildren().map(({ id }) => id)]).toEqual([expected, ["a"]]);
});

it("passes once over a long list that has not changed", async () => {
  const { world, add } = stage();
  const list = Array.from({ length: 2_000 }, () => ({ id: "a" }));
  let reads = 0;
  Object.defineProperty(list, 1_000, { get: () => (reads++, list[0]) });
  const { machine, send } = changing({});
  const supervision = { template: { machine: createMachine({}) } };
  const hq = add("hq", { machine, machineOptions: { children: () => list }, supervision });
  await world.run(1_000);
  reads = 0;
  send(hq, () => null);
  await world.run(1_000);
  expect(reads).toBe(1);
});
