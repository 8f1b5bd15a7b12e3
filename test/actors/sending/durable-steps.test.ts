/** Nothing leaves a durable step before its commit. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, assign, cancel, createMachine, enqueueActions, spawnChild } from "xstate";
import { actorKind, actors } from "../../../src/actors.js";
import { callLive, enqueueTask, fromTask, sendToActor, sendToRoom } from "../../../src/app.js";
import { callTree, sendToNode } from "../../../src/index.js";
import { testActor, testApp } from "../../../src/testing/index.js";
import { quiet } from "../live/kit.js";
import { CREATE, mail, note, receivers, sender, tree } from "./kit.js";

const NOTE = { type: "note", n: 1 };
/** Fails the step as late as possible: when its snapshot is stored. */
const spoil = assign({ unstorable: () => new WeakMap() });

describe("a step that fails", () => {
  const { live, durable, heard, machine } = receivers();
  const actorsOfChildren = {
    callLive: callLive(live),
    callTree: callTree("shop.site", "note"),
    fromTask: fromTask(mail),
    child: createMachine({ entry: sendToNode("site", NOTE) }),
  };
  it.each([
    ["sendToNode", sendToNode("site", NOTE)],
    ["an enqueued sendToNode", enqueueActions(({ enqueue }) => enqueue(sendToNode("site", NOTE) as never))],
    ["the sendToNode of a child machine", spawnChild("child", { id: "c" })],
    ["sendToActor to a durable kind", sendToActor(durable, "x", NOTE, CREATE)],
    ["sendToActor to a live kind", sendToActor(live, "x", NOTE)],
    ["sendToRoom", sendToRoom(live, "all", NOTE)],
    ["enqueueTask", enqueueTask(mail, 1)],
    ["callLive", spawnChild("callLive", { id: "c", input: { id: "x", event: NOTE } })],
    ["fromTask", spawnChild("fromTask", { id: "c", input: 1 })],
  ])("sends nothing with %s, and one that commits sends once", async (_, action) => {
    const on = { fail: { actions: [action, spoil] }, go: { actions: action } };
    const kind = actorKind("sender", createMachine({ on } as never, { actors: actorsOfChildren }));
    const mails: unknown[] = [];
    const count = (): number => [...Object.values(heard), mails].flatMap((list) => list.splice(0)).length;
    await using app = await testApp({
      name: "shop",
      actors: [kind, durable],
      tasks: { mail: () => void mails.push(1) },
      children: [{ id: "site", machine }],
      logger: quiet,
    });
    await (await app.live.of(live).start("x")).join("all");
    await expect(app.actors.of(kind).send("a", { type: "fail" }, CREATE)).rejects.toThrow("unstorable");
    await app.pass(1_000);
    expect(count()).toBe(0);
    await app.actors.of(kind).send("a", { type: "go" }, CREATE);
    await app.pass(1_000);
    expect(count()).toBe(1);
  });
});

async function hosted(machineOf: (made: Awaited<ReturnType<typeof tree>>) => AnyStateMachine, node: object = {}) {
  const made = await tree();
  const kind = actorKind("sender", machineOf(made), { retry: { maxAttempts: 3, initialDelayMs: 10 } });
  const worker = await made.add("worker", node);
  await made.cluster.settle(actors(worker).host([kind], { state: made.cluster.state }));
  const send = (type: string, id = "a") => actors(worker).of(kind).send(id, { type, n: id }, CREATE);
  return { ...made, worker, send };
}

describe.each([
  ["without a machine", {}],
  ["with a machine", { machine: createMachine({}) }],
])("on a host %s", (_, node) => {
  it("a timer that takes three attempts sends once", async () => {
    let attempts = 0;
    const flaky = assign({ unstorable: () => (++attempts < 3 ? new WeakMap() : null) });
    const machine = createMachine({ after: { 100: { actions: [sendToNode("shop.host", NOTE), flaky] } } } as never);
    const { cluster, world, heard, send } = await hosted(() => machine, node);
    await cluster.settle(send("create"));
    await world.run(5_000);
    expect([attempts, heard.node]).toEqual([3, [1]]);
  });

  it("a call to the tree does not start in a step that fails", async () => {
    let calls = 0;
    const on = {
      fail: { actions: [spawnChild("call", { id: "c" }), spoil] },
      go: { actions: spawnChild("call", { id: "c" }) },
    };
    const machine = createMachine({ on } as never, { actors: { call: callTree("shop.api", "count") } });
    const { cluster, world, add, send } = await hosted(() => machine, node);
    await add("api", { commands: { count: () => ++calls } });
    await expect(cluster.settle(send("fail"))).rejects.toThrow("unstorable");
    await cluster.settle(send("go"));
    await world.run(1_000);
    expect(calls).toBe(1);
  });
});

it("sends the event as it was in the step", async () => {
  const event = { type: "note", n: ["in the step"] };
  const change = (): void => void event.n.push("after the commit");
  const { cluster, world, heard, send } = await hosted(({ live }) =>
    sender(change, sendToNode("shop.host", event), sendToActor(live, "x", event)),
  );
  await cluster.settle(send("go"));
  await world.run(1_000);
  expect(heard).toMatchObject({ node: [["in the step"]], live: [["in the step"]] });
});

it("delivers the events of the last steps before its host stops", async () => {
  const { cluster, heard, worker, send } = await hosted(({ live }) =>
    sender(sendToNode("shop.host", note), sendToActor(live, "x", note)),
  );
  await cluster.settle(send("finish").then(() => worker.stop()));
  expect(heard).toMatchObject({ node: ["a"], live: ["a"] });
});

describe("a delayed sendToNode", () => {
  const delayed = sendToNode("site", NOTE, { delay: 30, id: "reminder" });

  it.each([
    ["cancels it", sender(delayed, cancel("reminder")), "go"],
    ["finishes the actor", sender(delayed), "finish"],
  ])("does not fail a step that %s", async (_, machine, type) => {
    await expect(testActor(actorKind("sender", machine), { events: [{ type }] })).resolves.toBeDefined();
  });

  it("fails testActor with the remedy if it outlives its step", async () => {
    const test = testActor(actorKind("sender", sender(delayed)), { events: [{ type: "go" }] });
    await expect(test).rejects.toThrow("wait with after");
  });
});
