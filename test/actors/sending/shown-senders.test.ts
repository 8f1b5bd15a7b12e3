/** Operators see which machine has sent an event, for each pair of supervised, live and durable machines. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, type AnyStateMachine, createMachine } from "xstate";
import { actorKind, actors } from "../../../src/actors.js";
import { KindHandle } from "../../../src/actors/cluster/actors-of.js";
import { LiveKindHandle } from "../../../src/actors/live/live-actors-of.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { callLive, liveKind, sendToActor } from "../../../src/app.js";
import { type Node, sendToNode } from "../../../src/index.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { MACHINE_SEND } from "../../../src/tree/protocol/machine-events.js";
import { encodePayload } from "../../../src/tree/protocol/payloads/payload.js";
import { Post } from "../../../src/tree/protocol/post.js";
import { runtimeOf } from "../../../src/node-api/runtime-of.js";
import { CREATE, note, sender, tree } from "./kit.js";
import { postKeeper } from "../../../src/events/event-node.js";

type Tree = Awaited<ReturnType<typeof tree>>;
type Shown = { event: string; from?: string; source?: string; isFromMachine?: boolean };

const GO = { type: "go" };
const NOTE = { type: "note" };

/** The senders of the notes, oldest first. Plain code is in brackets. */
function sendersOf(reading: { readonly events: readonly Shown[] } | null): (string | undefined)[] {
  const notes = (reading?.events ?? []).filter(({ event }) => event === "note").toReversed();
  return notes.map(({ from, source = from, isFromMachine }) => (isFromMachine ? source : source && `(${source})`));
}

function reader({ cluster }: Tree) {
  const observer = new Observer(cluster.root);
  return {
    node: async () => sendersOf(await cluster.settle(observer.read("machine", { path: "shop.host" }))),
    live: async () => sendersOf(await cluster.settle(observer.read("liveActor", { kind: "socket", id: "x" }))),
    durable: async () => sendersOf(await cluster.settle(observer.read("actor", { kind: "bill", id: "x" }))),
  };
}

function toAll({ live, durable }: Tree): AnyStateMachine {
  return sender(sendToNode("shop.host", note), sendToActor(live, "x", note), sendToActor(durable, "x", note, CREATE));
}

/** Each runs the machine in or below the node, gives it `go`, and returns its name. */
const RUNNERS = {
  async supervised(made: Tree, node: Node, machine: AnyStateMachine): Promise<string> {
    await made.cluster.settle(node.startChild({ id: "clerk", machine }));
    await made.tell(`${node.path}.clerk`, "go");
    return `${node.path}.clerk`;
  },
  async live({ cluster }: Tree, node: Node, machine: AnyStateMachine): Promise<string> {
    const handle = await cluster.settle(liveActors(node).of(liveKind("phone", machine)).start("ü 1"));
    await cluster.settle(handle.send(GO));
    return "phone/ü 1";
  },
  async durable({ cluster }: Tree, node: Node, machine: AnyStateMachine): Promise<string> {
    const kind = actorKind("cart", machine);
    await cluster.settle(actors(node).host([kind], { state: cluster.state }));
    await cluster.settle(actors(node).of(kind).send("a/b", GO, CREATE));
    return "cart/a/b";
  },
};

describe.each(Object.entries(RUNNERS))("a %s machine", (_, run) => {
  it.each(["the receivers' node", "another node"])("in %s is the sender at all three receivers", async (where) => {
    const made = await tree();
    const name = await run(made, where === "another node" ? await made.add("site") : made.host, toAll(made));
    await made.world.run(1_000);
    const read = reader(made);
    expect([await read.node(), await read.live(), await read.durable()]).toEqual([[name], [name], [name]]);
  });

  it("is the sender of its callLive", async () => {
    const made = await tree();
    const calling = { invoke: { src: "call", input: { id: "x", event: NOTE } } };
    const machine = createMachine(
      { initial: "idle", states: { idle: { on: { go: "calling" } }, calling } },
      { actors: { call: callLive(made.live) } },
    );
    const name = await run(made, await made.add("site"), machine);
    await made.world.run(1_000);
    expect(await reader(made).live()).toEqual([name]);
  });
});

it("the events of several actors share one post, and each keeps its sender", async () => {
  const calls: string[] = [];
  const authorize = ({ name }: { name: string }): boolean => calls.push(name) > 0;
  const made = await tree({ host: { authorize } });
  const phones = liveActors(await made.add("site")).of(liveKind("phone", sender(sendToNode("shop.host", note))));
  const handles = await made.cluster.settle(Promise.all(["a", "b", "c"].map((id) => phones.start(id))));
  await made.cluster.settle(Promise.all(handles.map((handle) => handle.send(GO))));
  await made.world.run(1_000);
  expect(calls.filter((name) => name === MACHINE_SEND)).toHaveLength(1);
  expect(await reader(made).node()).toEqual(["phone/a", "phone/b", "phone/c"]);
});

it("an event that fills most of a message arrives without a sender", async () => {
  const made = await tree();
  const site = await made.add("site");
  const n = "x".repeat(runtimeOf(site).core.maxBodyBytes() - 1_500);
  const kind = liveKind("phone", sender(sendToNode("shop.host", { type: "note", n })));
  const phone = await made.cluster.settle(liveActors(site).of(kind).start("y".repeat(1_000)));
  await made.cluster.settle(phone.send(GO));
  await made.world.run(5_000);
  expect(made.logged("machine.dropped")).toEqual([]);
  expect(await reader(made).node()).toEqual([undefined]);
});

it("an actor can send an event as large as its node's machine can", async () => {
  const made = await tree();
  const machine = sender(
    sendToNode("shop.host", ({ event }) => ({ type: "note", n: "x".repeat((event as AnyEventObject)["n"]) })),
  );
  const site = await made.add("site", { machine });
  const phone = await made.cluster.settle(liveActors(site).of(liveKind("phone", machine)).start("y"));
  const countNotes = async (): Promise<number> => (await reader(made).node()).length;
  let [fitting, tooLarge] = [0, runtimeOf(site).core.maxBodyBytes()];
  while (tooLarge - fitting > 1) {
    const [n, before] = [Math.floor((fitting + tooLarge) / 2), await countNotes()];
    await made.tell("shop.site", "go", n);
    if ((await countNotes()) > before) fitting = n;
    else tooLarge = n;
  }
  const before = await countNotes();
  await made.cluster.settle(phone.send({ ...GO, n: fitting }));
  await made.world.run(5_000);
  expect(await countNotes()).toBe(before + 1);
});

it("the tools count a live actor that waits for its restart as crashed, and a program in its state", async () => {
  const { cluster, add } = await tree();
  const jam = (): never => JSON.parse("jammed") as never;
  const machine = createMachine({ initial: "idle", states: { idle: { on: { go: { actions: jam } } } } });
  const phones = liveActors(await add("site")).of(liveKind("phone", machine, { restart: "transient" }));
  const phone = await cluster.settle(phones.start("y"));
  await cluster.settle(phones.count());
  // Each backoff is longer.
  for (let crashes = 0; crashes < 3; crashes++) await cluster.settle(phone.send(GO).catch(() => {}));
  const observer = new Observer(cluster.root);
  const [kind, page, count] = await cluster.settle(
    Promise.all([
      observer.read("liveKind", { kind: "phone" }),
      observer.read("liveActors", { kind: "phone", state: "(crashed)" }),
      phones.count(),
    ]),
  );
  expect([kind.byState, count.byState]).toEqual([{ "(crashed)": 1 }, { idle: 1 }]);
  expect(JSON.stringify(page)).toContain('"id":"y"');
});

it("a durable actor shows its plain callers, and forgets its senders when it sleeps", async () => {
  const made = await tree();
  const site = await made.add("site");
  const send = (node: Node) => made.cluster.settle(actors(node).of(made.durable).send("x", NOTE, CREATE));
  for (const node of [site, made.host, site]) await send(node);
  expect(await reader(made).durable()).toEqual(["(shop.site)", "(shop.host)", "(shop.site)"]);
  await made.world.run(60_000);
  await send(made.host);
  expect(await reader(made).durable()).toEqual([undefined, undefined, undefined, "(shop.host)"]);
  for (let count = 0; count < 11; count++) await send(site);
  await send(made.host);
  expect(await reader(made).durable()).toEqual([...Array.from({ length: 9 }, () => "(shop.site)"), "(shop.host)"]);
});

it("a claim that cannot be true leaves its event without a sender", async () => {
  const made = await tree();
  const { cluster } = made;
  const site = await made.add("site");
  const claims = ["shop.host", "no kind/x", `phone/${"x".repeat(2_000)}`];
  for (const claim of claims) {
    const message = { id: "x", event: NOTE, sender: claim };
    await cluster.settle(KindHandle.sendAs(actors(site).of(made.durable), message, CREATE));
    await cluster.settle(LiveKindHandle.sendAs(liveActors(site).of(made.live), message));
  }
  const lists = [...claims.map((claim) => [claim]), [7], {}].map((list) => encodePayload(list, "senders"));
  const runtime = runtimeOf(site);
  for (const senders of [...lists, Uint8Array.of(0x91)]) {
    const input = encodePayload([NOTE], "events");
    const message = { path: "shop.host", from: "shop.site", count: 1, input, senders, waitMs: 1_000, restarts: 0 };
    postKeeper.need(runtime).send(Post.of({ ...message, meta: null, isForPool: false } as never, runtime.core.now()));
  }
  await made.world.run(1_000);
  const read = reader(made);
  const all = [...(await read.node()), ...(await read.live()), ...(await read.durable())];
  expect(all).toEqual(Array.from({ length: 12 }));
});
