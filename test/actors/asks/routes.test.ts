/** Rules see a question as a send. A reply passes them, and reaches a node that takes no more events. */
import { describe, expect, it } from "vitest";
import { assign } from "xstate";
import { actorKind } from "../../../src/actors.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import { liveKind } from "../../../src/app.js";
import {
  ask,
  createClient,
  createNode,
  machineAt,
  memoryTransport,
  type PassingCall,
  pool,
} from "../../../src/index.js";
import { Fleet } from "../../app/singletons/singleton-fleet.js";
import { askerOf, ASKERS, HOUR_MS, KINDS, pair, pairsOf, receiverOf, Scene } from "./kit.js";

const DOUBLE = { type: "double", n: 21 };
const denying = (path: string) => ({ authorize: ({ caller }: PassingCall): boolean => caller !== path });
const confining = (child: string) => ({ confine: (id: string) => (id === child ? {} : ("trusted" as const)) });

const DIRECT_PAIRS = pairsOf([...KINDS, "plain"]).filter(({ from, to }) => from !== "durable" || to !== "durable");

it.each([
  ["question", { host: { node: denying("shop.site") } }, 0],
  ["reply", { site: { node: denying("shop.host") } }, 1],
])("keeps a stored %s between durable actors while a rule denies its host, as any message", async (_, rule, taken) => {
  const { world, go, got, heard } = await pair({ from: "durable", to: "durable" }, rule);
  await go(DOUBLE, 5_000);
  await world.run(5_000);
  expect([got, heard.length]).toEqual([["ASK_TIMED_OUT"], taken]);
});

describe.each(DIRECT_PAIRS)("$from asks $to", (kinds) => {
  it("and fails at once if the receiver's authorize denies the asker", async () => {
    const { go, got, heard } = await pair(kinds, { host: { node: denying("shop.site") } });
    await go(DOUBLE);
    expect([got, heard]).toEqual([["ASK_FAILED"], []]);
  });

  it("and gets the answer although its own authorize denies the receiver", async () => {
    const { scene, go, got } = await pair(kinds, { site: { node: denying("shop.host") } });
    for (const event of [DOUBLE, { type: "never" }]) await go(event);
    expect([got, scene.warnings]).toEqual([[42, "ASK_IGNORED"], []]);
  });
});

describe.each(ASKERS)("%s asks a node", (from) => {
  it.each([
    ["that is confined", confining("host")],
    ["that the root denies every call", denying("shop.host")],
  ])("%s, and gets its answer and its refusal", async (_, root) => {
    const { scene, go, got } = await pair({ from, to: "node" }, { root });
    for (const event of [DOUBLE, { type: "never" }]) await go(event);
    expect([got, scene.warnings]).toEqual([[42, "ASK_IGNORED"], []]);
  });
});

describe.each(["node", "plain"] as const)("a confined %s", (from) => {
  it.each(KINDS)("fails at once if it asks a %s outside its subtree", async (to) => {
    const { go, got, heard } = await pair({ from, to }, { root: confining("site") });
    await go(DOUBLE);
    expect([got, heard]).toEqual([["ASK_FAILED"], []]);
  });
});

it("answers a confined child that asks its parent", async () => {
  const scene = new Scene({ root: { confine: () => ({ calls: ["shop"] }), machine: receiverOf([]) } as never });
  const got: unknown[] = [];
  await scene.tell(await scene.place("node", "site", askerOf(ask(".."), got)), {
    type: "go",
    input: { event: DOUBLE },
  });
  expect(got).toEqual([42]);
});

describe.each(KINDS)("the reply of a %s", (to) => {
  it.each(["node", "live", "plain"] as const)("reaches a %s on a node that drains", async (from) => {
    const { asker, world, go, tell, got } = await pair({ from, to });
    await go({ type: "keep" });
    const drained = asker.node.drain();
    await world.run(500);
    await tell({ type: "release", answer: 1 });
    expect([got, await drained]).toEqual([[1], undefined]);
  });

  it("reaches plain code on a node that stops, and the stop waits for it", async () => {
    const { scene, asker, world, go, tell, got } = await pair({ from: "plain", to });
    await go({ type: "keep" });
    const stopped = asker.node.stop();
    await world.run(500);
    await tell({ type: "release", answer: 1 });
    await scene.settle(stopped, 1_000);
    expect(got).toEqual([1]);
  });

  it("is not awaited beyond the end of the asker's node", async () => {
    const { scene, asker, go, got } = await pair({ from: "plain", to });
    await go({ type: "keep" });
    await scene.settle(asker.node.stop());
    expect(got).toEqual(["ASK_FAILED"]);
  });
});

describe("a pool", () => {
  it.each(KINDS)("answers a %s", async (from) => {
    const scene = new Scene({ root: { children: [pool("crew")] } });
    const got: unknown[] = [];
    for (const id of ["a", "b"]) await scene.add(`crew.${id}`, { machine: receiverOf([]) });
    const asker = await scene.place(from, "site", askerOf(ask("shop.crew"), got));
    for (const event of [DOUBLE, DOUBLE, { type: "never" }]) await scene.tell(asker, { type: "go", input: { event } });
    expect(got).toEqual([42, 42, "ASK_IGNORED"]);
    expect(await scene.settle(machineAt(asker.node, "shop.crew").ask(DOUBLE as never))).toBe(42);
  });

  it("passes a reply to the member that has asked", async () => {
    const scene = new Scene({ root: { children: [pool("crew")] } });
    const { logic } = await scene.place("node", "host", receiverOf([]));
    const gots: unknown[][] = [[], []];
    const members = [];
    for (const [n, got] of gots.entries()) members.push(await scene.place("node", `crew.m${n}`, askerOf(logic, got)));
    for (const [n, member] of members.entries())
      await scene.tell(member, { type: "go", input: { id: "host", event: { type: "double", n } } });
    expect(gots).toEqual([[0], [2]]);
  });
});

it("lets a singleton answer every kind on another replica, and ask", async () => {
  const fleet = new Fleet();
  const got: unknown[] = [];
  const machine = askerOf(ask("shop.rates"), got);
  const [live, durable] = [liveKind("liveAsker", machine), actorKind("durableAsker", machine)];
  const web = await fleet.start([{ id: "asker", machine }], { actors: [durable], state: memoryActors({ shards: 1 }) });
  await fleet.start([{ id: "rates", singleton: true, machine: receiverOf([]) }]);
  await fleet.start([{ id: "clerk", singleton: true, machine }]);
  await fleet.settle(web.live.of(live).start("a"));
  const go = { type: "go", input: { event: DOUBLE, timeoutMs: HOUR_MS } };
  const nodes = [`${web.node.path}.asker`, "shop.clerk"].map((path) => machineAt(web.node, path).send(go));
  await fleet.settle(
    Promise.all([...nodes, web.live.of(live).send("a", go), web.actors.of(durable).send("a", go, { create: {} })]),
  );
  got.push(await fleet.settle(machineAt(web.node, "shop.rates").ask(DOUBLE as never)));
  await fleet.until(() => got.length === 5);
  expect(got).toEqual([42, 42, 42, 42, 42]);
});

it("answers a client in the same thread", async () => {
  const transport = memoryTransport();
  const children = [{ id: "host", machine: receiverOf([]) }];
  await using root = createNode({ path: "shop", transport, logger: "silent", machine: receiverOf([]), children });
  await root.start();
  await using client = createClient({ root: "shop", name: "tool", transport, logger: "silent" });
  const answers = ["shop", "shop.host"].map((path) => machineAt(client, path).ask(DOUBLE as never));
  expect(await Promise.all(answers)).toEqual([42, 42]);
});

describe.each(["node", "client"] as const)("a %s gets its reply after the root was replaced", (from) => {
  it("if the receiver joins the new root first", async () => {
    const { scene, world, go, tell, got } = await pair({ from, to: "node" });
    await go({ type: "keep" });
    await scene.settle(scene.root.stop());
    await tell({ type: "release", answer: 7 });
    const asker = world.host(from === "node" ? "shop.site" : "gateway");
    asker.pause(3_000);
    world.restart("shop");
    await world.run(20_000);
    expect(got).toEqual([7]);
  });

  it("if the old root was killed before it had confirmed the reply", async () => {
    const { world, go, tell, got } = await pair({ from, to: "node" });
    await go({ type: "keep" });
    world.kill("shop");
    await tell({ type: "release", answer: 7 });
    world.restart("shop");
    await world.run(20_000);
    expect(got).toEqual([7]);
  });
});

it.each(pairsOf(["node", "plain"] as const, ["live", "durable"]))(
  "$from gets no password from the crash of a $to actor",
  async (kinds) => {
    const leak = (): never => {
      throw new Error("cannot reach postgres://app:hunter2@db/shop");
    };
    const { go, errors } = await pair(kinds, { on: { leak: { actions: assign(leak) } } });
    await go({ type: "leak" });
    expect(errors.map(({ code, message }) => [code, message.includes("hunter2")])).toEqual([["ASK_FAILED", false]]);
  },
);
