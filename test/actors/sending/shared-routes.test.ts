/** The children of one process share their routes to durable actors, each under its own name. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { createMachine, enqueueActions } from "xstate";
import { actorKind, actors } from "../../../src/actors.js";
import { callCountsOf } from "../../../src/actors/cluster/calls/call-counts.js";
import { sendToActor } from "../../../src/app.js";
import { type Node, nodeOf, type PassingCall } from "../../../src/index.js";
import { runtimeOf } from "../../../src/node-api/runtime-of.js";
import { range } from "../cluster/kit.js";
import { CREATE, tree } from "./kit.js";

interface Args {
  readonly system: object;
}

const MANY = 11;

function isNotSecond({ caller, name }: PassingCall): boolean {
  return caller !== "shop.site.c1" || name !== "ft.actor.bill.send";
}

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

it("a child keeps its order while it changes to the direct route, and goes on without the root", async () => {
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

it.each([
  ["shared routes", {}],
  ["their own routes, past a rule", { host: { authorize: () => true, authorizeCacheMs: 60_000 } }],
])("many children that call rarely go on without the root, on %s", async (_, options) => {
  const { cluster, world, nodes, call, heard } = await siteWith(MANY, options);
  for (const n of range(7)) {
    if (n === 4) world.kill("shop");
    await cluster.settle(Promise.all(nodes.map((node) => call(node))), 1_000);
    await world.run(5_000);
  }
  expect(heard.durable).toHaveLength(7 * MANY);
});

it.each([
  ["the host", { host: { authorize: isNotSecond } }],
  ["the host, with a cache", { host: { authorize: isNotSecond, authorizeCacheMs: 60_000 } }],
  ["the root", { root: { authorize: isNotSecond } }],
  ["the root, with a cache", { root: { authorize: isNotSecond, authorizeCacheMs: 60_000 } }],
])("a child that the rule of %s rejects gets no access through its sibling's route", async (_rule, options) => {
  const { cluster, world, nodes, call, heard } = await siteWith(2, options);
  const [first, second] = nodes as [Node, Node];
  for (const _ of range(4)) {
    await cluster.settle(call(first));
    await world.run(1_000);
  }
  await expect(cluster.settle(call(second))).rejects.toThrow(/does not let shop\.site\.c1/);
  expect(new Set(heard.durable)).toEqual(new Set([first.path]));
});

it("a child's call does not wait behind the watches of its siblings", async () => {
  const { cluster, world, nodes, call, durable, heard } = await siteWith(20, { host: { concurrency: 4, queueMax: 8 } });
  for (const node of nodes) {
    await cluster.settle(call(node));
    const bills = actors(node).of(durable);
    bills.until("x", () => false, { timeoutMs: 600_000 }).catch(() => {});
  }
  await world.run(65_000);
  await cluster.settle(call(nodes[0] as Node), 100);
  expect(heard.durable).toHaveLength(21);
});

it("children that may not share a route get their own with their first call", async () => {
  const { cluster, world, nodes, call, heard } = await siteWith(3, {
    root: { authorize: () => true, authorizeCacheMs: 60_000 },
  });
  await cluster.settle(Promise.all(nodes.map((node) => call(node))));
  await world.run(1_000);
  world.kill("shop");
  await cluster.settle(Promise.all(nodes.map((node) => call(node))), 1_000);
  expect(heard.durable).toHaveLength(6);
});

it("a child needs no route of its own, also for a kind with the longest name", async () => {
  const { cluster, world, nodes, host } = await siteWith(2);
  const kind = actorKind("k".repeat(32), createMachine({}));
  await cluster.settle(actors(host).host([kind], { state: cluster.state }));
  for (const n of range(4)) {
    if (n === 3) world.kill("shop");
    await cluster.settle(
      actors(nodes[0] as Node)
        .of(kind)
        .send("x", { type: "note" }, CREATE),
      1_000,
    );
    await world.run(1_000);
  }
  expect(runtimeOf(nodes[0] as Node).shortcuts).toBeNull();
});

it("names each child as the caller, through the tree and on the direct route", async () => {
  const callers = new Set<string | null>();
  const authorize = ({ caller, name }: PassingCall): boolean => {
    if (name === "ft.actor.bill.send") callers.add(caller);
    return true;
  };
  const { cluster, nodes, call } = await siteWith(MANY, { host: { authorize } });
  const [rare, frequent] = nodes as [Node, Node];
  await cluster.settle(call(rare));
  for (const _ of range(40)) await cluster.settle(call(frequent));
  await cluster.settle(call(nodes[2] as Node));
  // The rule is also asked about the ticket of the children's parent.
  expect(callers).toEqual(new Set(["shop.site", "shop.site.c0", "shop.site.c1", "shop.site.c2"]));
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
