/** The situations of a deploy that the drawn programs do not reach. */
import { expect, test } from "vitest";
import { type AnyEventObject, createMachine, fromPromise, raise, spawnChild } from "xstate";
import { ask, createNode, machineAt, type Node, reply, sendToNode, streamCall } from "../../../src/index.js";
import { SimulatedWorld } from "../../../src/testing/index.js";

function stage() {
  const world = new SimulatedWorld({ seed: 1 });
  const complaints: string[] = [];
  const complain = ({ event }: { event?: string }) => void complaints.push(String(event));
  const logger = { debug() {}, info() {}, warn: complain, error: complain };
  let count = 0;
  const add = (path: string, options: object = {}, name = `${path}-${++count}`): Node =>
    world.process(name, (here) => createNode({ path, ...here, logger, ...options }));
  const outcome = async (promise: Promise<unknown>, withinMs: number): Promise<unknown> => {
    const results: unknown[] = [];
    void promise.then(
      (value) => results.push(value),
      (error) => results.push(error.code),
    );
    await world.until(() => results.length > 0, { withinMs });
    return results.length > 0 ? results[0] : "pending";
  };
  return { world, add, outcome, complaints };
}

function answering(delay: number) {
  const think = raise(({ event }) => ({ type: "done", to: (event as AnyEventObject)["replyTo"] }), { delay });
  return createMachine({
    on: { question: { actions: think }, done: { actions: reply(({ event }) => (event as AnyEventObject)["to"], 42) } },
  });
}

test("a call to a node that has stopped for good fails after eight seconds, and the next one at once", async () => {
  const { world, add, outcome } = stage();
  const shop = add("shop", { children: [{ id: "a" }, { id: "b" }] });
  const [a] = [add("shop.a"), add("shop.b")] as [Node, Node];
  await world.run(1_000);
  await outcome(a.stop(), 100);
  const call = shop.call("shop.a", "work");
  await world.run(7_800);
  expect(await outcome(call, 1)).toBe("pending");
  expect(await outcome(call, 300)).toBe("UNAVAILABLE");
  expect(await outcome(shop.call("shop.a", "work"), 10)).toBe("UNAVAILABLE");
});

test("a call that waits for a successor can be cancelled, and then never runs", async () => {
  const { world, add, outcome } = stage();
  let runs = 0;
  const options = { commands: { work: () => ++runs } };
  const [shop, a] = [add("shop"), add("shop.a", options)];
  await world.run(1_000);
  await outcome(a.stop(), 100);
  const wanted = new AbortController();
  shop.call("shop.a", "work", null, { signal: wanted.signal }).catch(() => {});
  const kept = shop.call("shop.a", "work");
  await world.run(1_000);
  wanted.abort();
  add("shop.a", options);
  expect([await outcome(kept, 1_000), runs]).toEqual([1, 1]);
});

test("the events of a machine that crashes while their target pauses arrive in order", async () => {
  const { world, add } = stage();
  const booked: unknown[] = [];
  const crash = () => {
    throw new Error("jammed");
  };
  const sell = sendToNode("hq", ({ event }) => ({ type: "sale", n: (event as AnyEventObject)["n"] }));
  const till = createMachine({ on: { sell: { actions: sell }, print: { actions: crash } } });
  add(
    "hq",
    { machine: createMachine({ on: { sale: { actions: ({ event }) => void booked.push(event["n"]) } } }) },
    "hq",
  );
  const shop = add("hq.shop", { children: [{ id: "till", machine: till }] });
  const tell = (event: AnyEventObject) =>
    void machineAt(shop, "hq.shop.till")
      .send(event)
      .catch(() => {});
  await world.run(5_000);
  world.host("hq").pause(4_000);
  const numbers = Array.from({ length: 20 }, (_, n) => n);
  for (const n of numbers) {
    tell({ type: "sell", n });
    await world.run(50);
  }
  tell({ type: "print" });
  await world.run(10_000);
  expect(booked).toEqual(numbers);
});

test("a question waits for an absent receiver as long as its ask does", async () => {
  const { world, add } = stage();
  const answers: unknown[] = [];
  const input = { event: { type: "question" }, timeoutMs: 120_000 };
  const onDone = { actions: ({ event }: { event: AnyEventObject }) => void answers.push(event["output"]) };
  const states = { idle: { after: { 2_000: "asking" } }, asking: { invoke: { src: ask("shop.a"), input, onDone } } };
  add("shop", { machine: createMachine({ initial: "idle", states } as never), children: [{ id: "a" }, { id: "b" }] });
  const [a] = [add("shop.a"), add("shop.b")] as [Node, Node];
  await world.run(1_000);
  void a.stop();
  await world.run(45_000);
  add("shop.a", { machine: answering(0) });
  await world.run(2_000);
  expect(answers).toEqual([42]);
});

test("a stop does not wait for a question whose asker has given up", async () => {
  const { world, add, outcome } = stage();
  const shop = add("shop", { machine: answering(600_000) });
  await world.run(100);
  expect(await outcome(machineAt(shop, "shop").ask({ type: "question" }, { timeoutMs: 500 }), 600)).toBe(
    "ASK_TIMED_OUT",
  );
  expect(await outcome(shop.stop(), 20)).toBeUndefined();
});

test("the older process of a handover gets the reply that its handler waits for", async () => {
  const { world, add, outcome } = stage();
  const shop = add("shop", { machine: answering(800) });
  const old: Node = add("shop.a", { commands: { mail: () => machineAt(old, "shop").ask({ type: "question" }) } });
  await world.run(1_000);
  const mailed = shop.call("shop.a", "mail");
  await world.run(100);
  add("shop.a");
  expect(await outcome(mailed, 1_000)).toBe(42);
});

test("a long call of a machine's node holds up its successor for only a second", async () => {
  const { world, add, outcome } = stage();
  const slow = () => new Promise((resolve) => world.clock.setTimeout(() => resolve("done"), 20_000));
  const shop = add("shop");
  add("shop.a", { machine: answering(0), commands: { slow } });
  await world.run(1_000);
  const long = shop.call("shop.a", "slow");
  add("shop.a", { machine: answering(0), commands: { version: () => 2 } });
  await world.run(500);
  expect(await outcome(shop.call("shop.a", "version"), 700)).toBe(2);
  expect(await outcome(long, 20_000)).toBe("done");
});

test("a long call does not let a machine's promise run beside that of its successor", async () => {
  const { world, add, outcome } = stage();
  const slow = () => new Promise((resolve) => world.clock.setTimeout(() => resolve("done"), 5_000));
  const log: string[] = [];
  const poll = fromPromise(({ signal }) => {
    log.push("begins");
    return new Promise((resolve) => signal.addEventListener("abort", () => resolve(log.push("ends"))));
  });
  const options = { machine: createMachine({ invoke: { src: poll } }), commands: { slow } };
  const shop = add("shop");
  add("shop.a", options);
  await world.run(1_000);
  const long = shop.call("shop.a", "slow");
  add("shop.a", options);
  await world.run(2_000);
  expect(await outcome(Promise.all([long, shop.call("shop.a", "slow")]), 10_000)).toEqual(["done", "done"]);
  expect(log).toEqual(["begins", "ends", "begins"]);
});

test("a long call keeps the successor of a machine waiting that spawns only now and then", async () => {
  const { world, add } = stage();
  const slow = () => new Promise((resolve) => world.clock.setTimeout(() => resolve("done"), 5_000));
  const poll = spawnChild(fromPromise(async () => {}));
  const options = { machine: createMachine({ on: { poll: { actions: poll } } }), commands: { slow } };
  const shop = add("shop");
  const old = add("shop.a", options);
  await world.run(1_000);
  void shop.call("shop.a", "slow");
  const next = add("shop.a", options);
  await world.run(4_000);
  expect(next.state).toBe("DISCONNECTED");
  await world.run(3_000);
  expect([old.state, next.state]).toEqual(["DISCONNECTED", "SYNCHRONIZED"]);
});

test("a stop finishes a stream before it ends the sibling through which the caller has joined", async () => {
  const { world, add, outcome } = stage();
  async function* count() {
    for (const number of [1, 2, 3])
      yield await new Promise((resolve) => world.clock.setTimeout(() => resolve(number), 500));
  }
  const shop = world.process("shop", (here) => {
    const start = ({ path }: { path: string }) => createNode({ path, ...here, logger: "silent", commands: { count } });
    return createNode({
      path: "shop",
      ...here,
      logger: "silent",
      children: ["store", "gate"].map((id) => ({ id, start })),
    });
  });
  const device = add("shop.gate.device");
  await world.run(2_000);
  const chunks: unknown[] = [];
  const reading = (async () => {
    for await (const chunk of streamCall(device, "shop.store", "count")) chunks.push(chunk);
    return chunks;
  })();
  await world.run(700);
  void shop.stop();
  expect(await outcome(reading, 30_000)).toEqual([1, 2, 3]);
});

test.for(["shop", "shop.a"])("the successor of a frozen %s serves within a second, and fences it", async (path) => {
  const { world, add, outcome } = stage();
  if (path !== "shop") add("shop");
  const old = add(path, { machine: answering(0) }, "old");
  await world.run(6_000);
  world.host("old").pause(3_000);
  const next = add(path, { machine: answering(0) });
  expect(await world.until(() => next.state === "SYNCHRONIZED", { withinMs: 1_000 })).toBe(true);
  expect(await outcome(old.ended, 10_000)).toBe("fenced");
});

test.for(["shop", "shop.a"])("a successor of %s that dies after its first word stops nobody", async (path) => {
  const { world, add, complaints } = stage();
  if (path !== "shop") add("shop");
  const old = add(path, { machine: answering(0) });
  await world.run(6_000);
  add(path, {}, "next");
  await world.run(0.5);
  world.kill("next");
  await world.run(60_000);
  expect([old.state, complaints]).toEqual(["SYNCHRONIZED", []]);
});

test("only its supervisor may prepare a node for a stop", async () => {
  const { world, add, outcome } = stage();
  const shop = add("shop");
  add("shop.a", { machine: answering(0) });
  await world.run(1_000);
  const input = { step: "rest", withinMs: 1_000, quarterMs: 0 };
  expect(await outcome(shop.call("shop.a", "ft.node.prepareStop", input), 100)).toBe("FORBIDDEN");
});

test("a call runs once if its caller was declared dead, and then hears its parent leave", async () => {
  const { world, add, outcome } = stage();
  let runs = 0;
  const charge = () => new Promise((resolve) => world.clock.setTimeout(() => resolve(++runs), 11_500));
  const shop = add("shop", { commands: { charge } }, "shop");
  const till = add("shop.till", {}, "till");
  await world.run(40_000);
  const call = till.call("shop", "charge").catch((error) => error.code);
  await world.run(100);
  world.network.cut(["till"], ["shop"]);
  await world.run(12_000);
  await outcome(shop.stop(), 1_000);
  world.network.heal();
  world.restart("shop");
  await world.run(40_000);
  expect([runs, await call]).toEqual([1, "EXECUTOR_LOST"]);
});

test("a root stops giving way after ten handovers in quick succession", async () => {
  const { world, add, outcome } = stage();
  const ends: unknown[] = [];
  let old = add("shop");
  for (let count = 0; count < 11; count++) {
    await world.run(2_000);
    const next = add("shop");
    ends.push(await outcome(old.ended, 10_000));
    old = next;
  }
  expect(ends).toEqual([...Array(10).fill("shutdown"), "fenced"]);
});
