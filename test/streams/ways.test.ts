/** A stream takes every way that a call takes, counts where a call counts, and outlasts what a deploy does to that way. */
import { PassThrough } from "node:stream";
import { describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import { createNode, type Endpoint, type Node, pool, poolAt, type StartContext, streamCall } from "../../src/index.js";
import { Fleet } from "../app/singletons/singleton-fleet.js";
import { DirectStage, isDirect } from "../pools/direct/kit.js";
import { Stage } from "../pools/kit.js";
import { forever, logbook, pair, World } from "../tree/node/kit.js";
import { collect, numbers, source, streamOf, upTo } from "./kit.js";

const echo = (caller: Endpoint, path: string, count = 300) =>
  collect(streamCall(caller, path, "echo", null, { send: streamOf(numbers(count)) }));

/** An echo that stays open until the test ends its `send`. */
function conversation(caller: Endpoint, path: string) {
  const send = new PassThrough({ objectMode: true });
  const got: unknown[] = [];
  return { send, got, ended: collect(streamCall(caller, path, "echo", null, { send }), got) };
}

async function say(world: World, talk: ReturnType<typeof conversation>, word: string): Promise<void> {
  talk.send.write(word);
  await world.until(() => talk.got.includes(word), `the echo of ${word}`);
}

async function tree(shop = {}, below = {}) {
  const world = new World();
  const { seen, commands } = source();
  const log = logbook();
  const warnings: string[] = [];
  const logger = { ...log.logger, warn: (_: object, text = "") => void warnings.push(text) };
  const make = (path: string, options = {}) => world.node({ path, commands, logger, ...options });
  const nodes = { shop: make("shop", shop), a: make("shop.a"), b: make("shop.b", below), c: make("shop.b.c", below) };
  await world.up(...Object.values(nodes));
  const client = world.client({ commands, logger });
  await world.settle(client.ready());
  return { world, seen, make, warnings, ...nodes, client };
}

const ENDS = ["shop", "a", "c", "client"] as const;

it.each(ENDS)("a stream goes from %s to every node and client", async (from) => {
  const stage = await tree();
  for (const to of ENDS) expect(await stage.world.settle(echo(stage[from], stage[to].path), 0)).toEqual(upTo(300));
});

it("a stream fits its packets to the smaller of two transports", async () => {
  const world = new World();
  const { shop } = await pair(world, source().commands, { process: world.process({ maxPayloadBytes: 8_192 }) });
  const chunks = upTo(200).map((number) => String(number).repeat(1_000));
  expect(await world.settle(collect(streamCall(shop, "shop.a", "echo", null, { send: streamOf(chunks) })))).toEqual(
    chunks,
  );
});

describe("permissions", () => {
  it("authorize is asked about the opening, and about nothing else", async () => {
    const asked: string[] = [];
    const authorize = ({ name }: { name: string }) => (asked.push(name), name === "echo");
    const { world, a } = await tree({ authorize }, { authorize });
    expect(await world.settle(echo(a, "shop.b.c"))).toEqual(upTo(300));
    expect(await world.settle(collect(streamCall(a, "shop.b.c", "count", 1)))).toEqual(["notStarted FORBIDDEN"]);
    expect(new Set(asked)).toEqual(new Set(["echo", "count"]));
  });

  it("a confined child streams only what it may call, and its open streams count in callsMax", async () => {
    const confine = (id: string) => (id === "a" ? { calls: ["shop.b"], callsMax: 2 } : "trusted");
    const { world, a, shop, seen } = await tree({ confine });
    expect(await world.settle(echo(a, "shop"))).toEqual(["notStarted FORBIDDEN"]);
    expect(await world.settle(echo(shop, "shop.a"))).toEqual(upTo(300));
    const [first, second] = [conversation(a, "shop.b"), conversation(a, "shop.b")];
    await say(world, second, "hello");
    const third = echo(a, "shop.b");
    await world.run(5_000);
    expect(seen.begun).toBe(3);
    first.send.end();
    await world.settle(first.ended);
    expect(await world.settle(third, 0)).toEqual(upTo(300));
  });

  it("an exchange without a ticket does nothing", async () => {
    const { world, a, seen } = await tree();
    const talk = conversation(a, "shop.b");
    await say(world, talk, "one");
    const head = { link: "guess", number: 0, got: 0, bytesMax: 9, isLast: true, parts: [{ stream: 0, close: true }] };
    for (const input of [null, [head, new Uint8Array()], [{ ...head, parts: [null] }, 1]])
      expect(await world.settle(a.call("shop.b", "ft.node.stream", input))).toBeNull();
    await say(world, talk, "two");
    expect(seen.ends).toEqual([]);
  });
});

describe("counting", () => {
  it("each open stream takes a slot of concurrency, until its generator has returned", async () => {
    const world = new World();
    const { commands } = source();
    async function* stubborn() {
      yield 1;
      await new Promise<void>((resolve) => void world.clock.setTimeout(resolve, 3_000));
      yield 2;
    }
    const { shop } = await pair(world, { ...commands, stubborn }, { concurrency: 1 });
    const stream = streamCall(shop, "shop.a", "stubborn");
    await world.settle(stream.next());
    const beganMs = world.nowMs;
    const pinged = shop.call("shop.a", "ping");
    await world.run(1_000);
    await stream.return();
    await world.settle(pinged);
    expect(world.nowMs - beganMs).toBe(3_000);
  });

  it("a pool gives a new call to the member with the fewest open streams", async () => {
    const stage = new Stage();
    for (const id of ["a", "b"]) await stage.join(id, { commands: source().commands });
    const talk = conversation(stage.shop, "shop.orders");
    await say(stage, talk, "hello");
    expect(new Set(await stage.inTurn(6)).size).toBe(1);
    talk.send.end();
    await stage.settle(talk.ended);
    expect(new Set(await stage.inTurn(6)).size).toBe(2);
    const { members } = await stage.settle(poolAt(stage.shop, "shop.orders").status());
    expect(members.map(({ pending }) => pending)).toEqual([0, 0]);
  });

  it("telemetry sees one call and one handler, which last as long as the stream and end as it does", async () => {
    const ends: unknown[] = [];
    const begin = ({ kind, name }: { kind: string; name: string }) => ({
      end: ({ status }: { status: string }, durationMs: number) => void ends.push([kind, name, status, durationMs]),
    });
    async function* slow() {
      yield 1;
      await new Promise<void>((resolve) => void world.clock.setTimeout(resolve, 40_000));
      throw new Error("broken");
    }
    const world = new World();
    const { child } = await pair(world, { slow }, { telemetry: { begin } as never });
    await world.settle(collect(streamCall(child, "shop.a", "slow")));
    expect(ends).toEqual(["handler", "call"].map((kind) => [kind, "slow", "failed", 40_000]));
  });

  it("the node's page lists an open stream", async () => {
    const { world, shop, a } = await tree();
    await say(world, conversation(a, "shop.b"), "hello");
    const { calls } = await world.settle(shop.call<{ calls: unknown[] }>("shop.b", "ft.node.detail"));
    expect(calls).toMatchObject([{ name: "echo", state: "running", peer: "shop.a", isStream: true }]);
  });

  it("requireProgress restarts no child for a silent stream, or for the call that waits for its slot", async () => {
    const world = new World();
    const { seen, commands } = source();
    const start = ({ path, transport, clock }: StartContext) =>
      createNode({ path, transport, clock, commands, concurrency: 1 });
    const shop = world.node({ path: "shop", children: [{ id: "a", start, requireProgress: { withinMs: 4_000 } }] });
    await world.up(shop);
    const talk = conversation(shop, "shop.a");
    await say(world, talk, "one");
    void shop.call("shop.a", "ping", null, { timeoutMs: 100_000 });
    await world.run(60_000);
    await say(world, talk, "two");
    expect(seen.ends).toEqual([]);
  });
});

describe("a direct route", () => {
  async function direct(member = {}) {
    const stage = new DirectStage();
    const { seen, commands } = source();
    const { gateway, a } = await stage.open(["a"], { commands, ...member });
    for (const _ of upTo(3)) {
      await stage.settle(echo(gateway, "shop.orders", 1));
      await stage.run(10);
    }
    return { stage, gateway, a, seen };
  }

  it("carries the opening and the chunks, also while there is no root", async () => {
    const { stage, gateway } = await direct();
    const from = stage.wire.length;
    expect(await stage.settle(echo(gateway, "shop.orders"), 0)).toEqual(upTo(300));
    expect(stage.wire.slice(from).filter((each) => !isDirect(each) && each.kinds.includes("status.call"))).toEqual([]);
    const talk = conversation(gateway, "shop.orders");
    await say(stage, talk, "one");
    stage.kill(stage.shop);
    await stage.run(40_000);
    await say(stage, talk, "two");
  });

  it("goes on while calls fill the member's queue and wait for the stream's slot", async () => {
    const { stage, gateway } = await direct({ concurrency: 1, queueMax: 1 });
    const talk = conversation(gateway, "shop.orders");
    await say(stage, talk, "one");
    const calls = Promise.all(upTo(5).map(() => stage.call(gateway, 0, { onOverload: "wait" })));
    for (const number of upTo(20)) await say(stage, talk, `word ${number}`);
    talk.send.end();
    expect(await stage.settle(calls, 5_000)).toEqual(upTo(5).map(() => "a"));
  });
});

it("a singleton finishes its stream when it moves, and its successor takes the next", async () => {
  const fleet = new Fleet();
  const { commands } = source();
  const start = ({ path, transport, clock, random }: StartContext) =>
    createNode({ path, transport, clock, random, commands });
  const feed = [{ id: "feed", singleton: true, start }];
  const [first, second] = [await fleet.start(feed), await fleet.start(feed)];
  const alias = `${second.node.path.split(".")[0]}.feed`;
  const talk = conversation(second.node, alias);
  talk.send.write(1);
  await fleet.until(() => talk.got.length === 1);
  const stopped = first.stop();
  await fleet.world.run(1_000);
  talk.send.end(2);
  expect(await fleet.settle(talk.ended)).toEqual([1, 2]);
  await fleet.settle(stopped);
  expect(await fleet.settle(echo(second.node, alias))).toEqual(upTo(300));
});

describe("a deploy", () => {
  type Tree = Awaited<ReturnType<typeof tree>>;
  const replace = async ({ world, make }: Tree, node: Node, end: "stop" | "kill", pauseMs: number) => {
    if (end === "stop") await world.settle(node.stop(), 1_000);
    else world.kill(node);
    await world.run(pauseMs);
    await make(node.path).start();
  };

  it.each([
    ["shop", "stop", 5_000],
    ["b", "stop", 5_000],
    ["shop", "kill", 10_000],
    ["b", "kill", 10_000],
  ] as const)("of the relay %s by a %s loses and repeats no chunk", async (relay, end, pauseMs) => {
    const stage = await tree();
    const { world } = stage;
    const talks = [conversation(stage.a, "shop.b.c"), conversation(stage.client, "shop.b.c")];
    for (const talk of talks) await say(world, talk, "before");
    for (const talk of talks) for (const number of upTo(500)) talk.send.write(number);
    await world.until(() => talks.some(({ got }) => got.length > 100));
    await replace(stage, stage[relay], end, pauseMs);
    for (const talk of talks) talk.send.end();
    for (const talk of talks) expect(await world.settle(talk.ended)).toEqual(["before", ...upTo(500)]);
    if (end === "stop") expect(stage.warnings).toEqual([]);
  });

  it.each(["a", "b"] as const)("lets %s finish its stream beside a successor at its path", async (id) => {
    const stage = await tree();
    const { world, client, make } = stage;
    const talk = conversation(client, stage[id].path);
    await say(world, talk, "one");
    await world.run(3_000);
    void make(stage[id].path).start();
    await world.run(2_000);
    await say(world, talk, "two");
    talk.send.end();
    expect(await world.settle(talk.ended)).toEqual(["one", "two"]);
    await world.settle(stage[id].ended, 2_000);
    expect(await world.settle(echo(client, stage[id].path))).toEqual(upTo(300));
  });

  it("lets the successor of a machine serve while a long stream keeps its predecessor", async () => {
    const world = new World();
    const options = { machine: createMachine({}), commands: source().commands };
    const { shop } = await pair(world, options.commands, options);
    const talk = conversation(shop, "shop.a");
    await say(world, talk, "one");
    await world.run(3_000);
    void world.node({ path: "shop.a", ...options }).start();
    await world.run(500);
    expect(await world.settle(shop.call("shop.a", "ping"), 2_000)).toBe("pong");
    await say(world, talk, "two");
  });

  it.each(["a", "client"] as const)("lets the stopping caller %s finish its stream", async (id) => {
    const stage = await tree();
    const talk = conversation(stage[id], "shop.b");
    await say(stage.world, talk, "one");
    const stopped = stage[id].stop();
    await stage.world.run(2_000);
    talk.send.end("two");
    expect(await stage.world.settle(talk.ended)).toEqual(["one", "two"]);
    await stage.world.settle(stopped, 500);
  });

  it("gives a stalled caller the last chunks, and does not wait for its loop", async () => {
    const { world, a, c } = await tree();
    const stream = streamCall(a, "shop.b.c", "count", 50);
    await world.settle(stream.next());
    await world.settle(c.stop(), 500);
    await world.run(60_000);
    expect(await collect(stream)).toEqual(upTo(50).slice(1));
  });

  it.each(["a", "c"] as const)("ends both sides at once when the time of %s's stop is over", async (id) => {
    const stage = await tree();
    const talk = conversation(stage.a, "shop.b.c");
    await say(stage.world, talk, "one");
    await stage.world.settle(stage[id].stop({ timeoutMs: 2_000 }), 2_100);
    expect(await stage.world.settle(talk.ended, 0)).toEqual(["one", "unknown EXECUTOR_LOST"]);
    await stage.world.until(() => stage.seen.ends.length === 1, "the handler's end", 0);
  });
});

describe("kill -9", () => {
  it("of the caller frees the handler after one and a half times deadMs, and leaves no timer", async () => {
    const { world, a, seen } = await tree();
    await world.settle(streamCall(a, "shop.b", "count").next());
    world.kill(a);
    await world.run(14_000);
    expect(seen.ends).toEqual([]);
    await world.until(() => seen.ends.length === 1, "the handler's end", 3_000);
    expect(seen.ends).toEqual(["the caller has fallen silent"]);
  });

  it.each([
    ["stays down", 17_000],
    ["is started again", 1_000],
  ])("of a handler that %s fails the loop after its chunks", async (what, withinMs) => {
    const { world, a, c, make } = await tree();
    const talk = conversation(a, "shop.b.c");
    await say(world, talk, "one");
    world.kill(c);
    if (what === "is started again") await world.up(make(c.path, { handoverMs: 0 }));
    const limitMs = what === "stays down" ? withinMs : 11_000 + withinMs;
    expect(await world.settle(talk.ended, limitMs)).toEqual(["one", "unknown EXECUTOR_LOST"]);
    expect(talk.send.destroyed).toBe(true);
  });

  it("of a pool's member gives its stream to no other", async () => {
    const stage = new Stage({}, { children: [pool("orders")] });
    const { seen, commands } = source();
    const first = await stage.join("a", { commands });
    const talk = conversation(stage.shop, "shop.orders");
    await say(stage, talk, "one");
    await stage.join("b", { commands });
    stage.kill(first);
    expect([await stage.settle(talk.ended), seen.begun]).toEqual([["one", "unknown EXECUTOR_LOST"], 1]);
  });
});

it("a node that has failed gives its streams the time of a stop, and then tells their callers", async () => {
  const world = new World();
  async function* silent() {
    yield 1;
    await forever();
  }
  const { shop, child } = await pair(world, { silent }, { onFailed: "end", shutdownTimeoutMs: 500 });
  const stream = streamCall(shop, "shop.a", "silent");
  await world.settle(stream.next());
  child.fail("broken");
  expect(await world.settle(collect(stream), 1_000)).toEqual(["unknown EXECUTOR_LOST"]);
});
