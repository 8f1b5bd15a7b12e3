/** The children of one process share their routes to durable actors, each under its own name. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { createMachine, enqueueActions } from "xstate";
import { actors } from "../../../src/actors.js";
import { callCountsOf } from "../../../src/actors/cluster/calls/call-counts.js";
import { sendToActor } from "../../../src/app.js";
import { type Node, nodeOf, type PassingCall } from "../../../src/index.js";
import { runtimeOf } from "../../../src/tree/node/runtime-of.js";
import { range } from "../cluster/kit.js";
import { CREATE, tree } from "./kit.js";

interface Args {
  readonly system: object;
}

/** More than the few that keep routes of their own. */
const MANY = 11;

async function siteWith(count: number, options?: Parameters<typeof tree>[0]) {
  const made = await tree(options);
  const nodes: Node[] = [];
  const machine = createMachine({ entry: ({ system }: Args) => void nodes.push(nodeOf(system)) });
  const site = await made.add("site", { children: range(count).map((n) => ({ id: `c${n}`, machine })) });
  const call = (from: Node, id = "x") => actors(from).of(made.durable).send(id, { type: "note", n: from.path }, CREATE);
  return { ...made, site, nodes, call };
}

it("sixty children that call rarely cause at most 1.5 times the messages of their parent's calls", async () => {
  const messagesOf = async (caller: "parent" | "child"): Promise<number> => {
    const { cluster, world, site, nodes, call } = await siteWith(60);
    const before = world.network.stats.sent;
    for (const _ of range(3)) {
      for (const [n, child] of nodes.entries()) {
        await cluster.settle(call(caller === "child" ? child : site, `x${n}`));
        await world.run(100);
      }
    }
    return world.network.stats.sent - before;
  };
  expect((await messagesOf("child")) / (await messagesOf("parent"))).toBeLessThanOrEqual(1.5);
});

it("a child that calls often gets a direct route, keeps its order, and goes on without the root", async () => {
  const { cluster, world, nodes, durable, heard } = await siteWith(MANY);
  const send = (n: number) =>
    actors(nodes[0] as Node)
      .of(durable)
      .send("x", { type: "note", n }, CREATE);
  const sent: Promise<unknown>[] = [];
  for (const n of range(60)) {
    sent.push(send(n));
    await world.run(20);
  }
  await cluster.settle(Promise.all(sent));
  world.network.hold("shop");
  await cluster.settle(send(60), 100);
  expect(heard.durable).toEqual(range(61));
});

it("a few children that call rarely go on without the root", async () => {
  const { cluster, world, nodes, call, heard } = await siteWith(MANY - 1);
  for (const n of range(6)) {
    if (n === 4) world.kill("shop");
    await cluster.settle(call(nodes[0] as Node), 1_000);
    await world.run(2_000);
  }
  expect(heard.durable).toHaveLength(6);
});

it("names each child as the caller, whether it calls rarely or often", async () => {
  const callers = new Set<string | null>();
  const authorize = ({ caller, name }: PassingCall): boolean => {
    if (name === "ft.actor.bill.send") callers.add(caller);
    return true;
  };
  const { cluster, nodes, call } = await siteWith(MANY, { host: { authorize } });
  const [rare, frequent] = nodes as [Node, Node];
  await cluster.settle(call(rare));
  for (const _ of range(40)) await cluster.settle(call(frequent));
  expect([...callers]).toEqual([rare.path, frequent.path]);
});

it("leads a new child to a host that has moved since the shared listing", async () => {
  const { cluster, nodes, call, add, host, durable, heard } = await siteWith(MANY);
  await cluster.settle(call(nodes[0] as Node));
  await cluster.settle(actors(await add("next")).host([durable], { state: cluster.state }));
  await cluster.settle(host.stop());
  await cluster.settle(call(nodes[1] as Node), 2_000);
  expect(heard.durable).toHaveLength(2);
});

it("keeps nothing of two thousand children that have sent and ended", async () => {
  const { cluster, world, add, durable, live, heard } = await tree();
  const children: WeakRef<object>[] = [];
  let starts = 0;
  const NOTE = { type: "note" };
  const remember = ({ system }: Args): void => void children.push(new WeakRef(runtimeOf(nodeOf(system)).core));
  const call = ({ system }: Args): void => void actors(nodeOf(system)).of(durable).send("x", NOTE, CREATE);
  const toLive = enqueueActions(({ enqueue }) => {
    if (++starts % 20 === 0) enqueue(sendToActor(live, "x", NOTE) as never);
  });
  const entry = [toLive, remember, call, sendToActor(durable, "x", NOTE, CREATE)];
  const states = { open: { entry, after: { 100: "done" } }, done: { type: "final" } };
  const template = { machine: createMachine({ initial: "open", states } as never), restart: "temporary" };
  const site = await add("site", { supervision: { template } });
  for (const round of range(20)) {
    await cluster.settle(Promise.all(range(100).map((n) => site.startChild({ id: `c${round}-${n}` }))));
    await world.run(500);
  }
  await world.run(120_000);
  expect([heard.durable.length, heard.live.length]).toEqual([4_000, 100]);
  expect(callCountsOf(runtimeOf(site).core).length).toBeLessThan(3);
  await nextTurn();
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  expect(children.filter((child) => child.deref() !== undefined).length).toBeLessThan(10);
});
