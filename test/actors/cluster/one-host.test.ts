import { describe, expect, expectTypeOf, it } from "vitest";
import { assign, createMachine, fromPromise, setup } from "xstate";
import { actorKind, actors, logActors, sendToActor, memoryActors } from "../../../src/actors.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { createNode, memoryLog, memoryTransport, nodeOperations, type PassingCall } from "../../../src/index.js";
import { NODE_DEFAULTS } from "../../../src/tree/node/options/defaults.js";
import { SimulatedClock } from "../../../src/testing/index.js";
import { Cluster, listKind, listMachine, range } from "./kit.js";

async function oneHost(options: ConstructorParameters<typeof Cluster>[0] = {}) {
  const cluster = new Cluster({ isHosting: false, ...options });
  const node = await cluster.host("a", [listKind], { state: memoryActors() });
  const client = cluster.client();
  return { cluster, node, client, lists: actors(client).of(listKind) };
}

describe("a host with state in memory", () => {
  it("serves a client although the root hosts no services", async () => {
    const { cluster, lists } = await oneHost();
    expect(await cluster.settle(lists.create("x"))).toMatchObject({ value: "open", revision: 1, isDuplicate: false });
    expect(await cluster.settle(lists.create("x"))).toMatchObject({ revision: 1, isDuplicate: true });
    const { context } = await cluster.settle(lists.send("x", { type: "add", n: 1 }, { idempotencyKey: "k" }));
    expectTypeOf(context.seen).toEqualTypeOf<readonly number[]>();
    const again = await cluster.settle(lists.send("x", { type: "add", n: 1 }, { idempotencyKey: "k" }));
    expect(again).toMatchObject({ context: { seen: [1] }, isDuplicate: true });
    expect(await cluster.settle(lists.explain("x"))).toMatchObject({ host: "shop.a", shard: 0, timers: [] });
    expect(await cluster.settle(lists.delete("x"))).toBe(true);
    expect(await cluster.settle(lists.get("x"))).toBeNull();
  });

  it("runs at the root with no timers but its actors' own, and leaves none behind", async () => {
    const clock = new SimulatedClock();
    const node = createNode({ path: "shop", transport: memoryTransport({ clock }), clock });
    const run = async (): Promise<unknown> => {
      await node.start();
      await actors(node).host([listKind], { state: memoryActors() });
      const lists = actors(node).of(listKind);
      await lists.create("x");
      await lists.send("x", { type: "close" });
      const { value } = await lists.until("x", "closed");
      await node.stop();
      return value;
    };
    const value = run();
    await clock.advance(61_000);
    expect(await value).toBe("closed");
    expect(clock.pending).toBe(0);
  });

  it("may be a client, or a node that has not started yet", async () => {
    const cluster = new Cluster({ isHosting: false });
    const other = actorKind("other", listMachine);
    await cluster.settle(actors(cluster.client("worker")).host([other], { state: memoryActors() }));
    cluster.world.process("a", (here) => {
      const node = createNode({ path: "shop.a", ...here });
      node.onStart("actors", () => actors(node).host([listKind], { state: memoryActors() }));
      return node;
    });
    const caller = actors(cluster.client());
    await cluster.settle(Promise.all([caller.of(other).create("x"), caller.of(listKind).create("x")]));
    expect((await cluster.settle(caller.kinds())).map(({ kind }) => kind)).toEqual(["list", "other"]);
  });

  it("rejects a second host, and takes one once the first has died", async () => {
    const { cluster, node, lists } = await oneHost();
    const conflict = { code: "ACTOR_HOST_CONFLICT", message: expect.stringMatching(/shop\.a hosts it already/) };
    await expect(cluster.host("b", [listKind], { state: memoryActors() })).rejects.toMatchObject(conflict);
    await expect(actors(node).host([listKind], { state: memoryActors() })).rejects.toMatchObject(conflict);
    cluster.world.kill("a");
    await cluster.settle(actors(cluster.world.node("b")).host([listKind], { state: memoryActors() }));
    await cluster.settle(lists.create("x"));
    expect((await cluster.settle(lists.explain("x"))).host).toBe("shop.b");
  });

  it("is found again through a new root", async () => {
    const { cluster, lists } = await oneHost();
    await cluster.settle(lists.create("x"));
    cluster.world.restart("shop");
    const late = actors(cluster.client("late")).of(listKind);
    expect(await cluster.settle(late.get("x"))).toMatchObject({ id: "x" });
  });

  it("in the root's thread needs no renewals, and registers with the next root there", async () => {
    const clock = new SimulatedClock();
    const here = { transport: memoryTransport({ clock }), clock };
    const run = async (): Promise<unknown> => {
      const first = createNode({ path: "shop", ...here });
      await using middle = createNode({ path: "shop.a", ...here });
      await using node = createNode({ path: "shop.a.b", ...here });
      await Promise.all([first.start(), middle.start(), node.start()]);
      await actors(node).host([listKind], { state: memoryActors() });
      await actors(first).of(listKind).create("x");
      await first.stop();
      await using second = createNode({ path: "shop", ...here });
      await second.start();
      return await actors(second).of(listKind).get("x");
    };
    const view = run();
    await clock.advance(20_000);
    expect(await view).toMatchObject({ id: "x" });
    expect(clock.pending).toBe(0);
  });

  it("answers its own node's handlers while that node stops", async () => {
    const cluster = new Cluster();
    const slow = async (): Promise<number> => {
      await new Promise<void>((resolve) => node.clock.setTimeout(resolve, 1_000));
      return (await actors(node).of(listKind).create("x")).revision;
    };
    const node = cluster.node("a", { commands: { slow } });
    await cluster.settle(actors(node).host([listKind], { state: memoryActors() }));
    await cluster.settle(node.until("SYNCHRONIZED"));
    const answer = cluster.root.command("a", "slow");
    await cluster.world.run(100);
    await cluster.settle(node.stop(), 2_000);
    expect(await answer).toBe(1);
  });
});

describe("calls", () => {
  it("keep their order per actor, and a failing one fails alone", async () => {
    const { cluster, lists } = await oneHost();
    void lists.create("x");
    const sends = range(300).map((n) => lists.send("x", n === 7 ? { type: "fail" } : { type: "add", n }));
    const read = lists.get("x");
    const results = await cluster.settle(Promise.allSettled(sends));
    expect(results.filter(({ status }) => status === "rejected")).toMatchObject([
      { reason: { name: "ActorError", code: "ACTOR_STEP_FAILED", id: "x", outcome: "notStarted" } },
    ]);
    expect((await cluster.settle(read))?.context.seen).toEqual(range(300).filter((n) => n !== 7));
  });

  it.each([
    ["succeeds", { type: "add", n: 0 }, "fulfilled", [0, 1, 2]],
    ["fails", { type: "fail" }, "rejected", [1, 2]],
  ] as const)("from the host's own node keep their order behind an event that %s", async (_, first, status, seen) => {
    const { cluster, node } = await oneHost();
    const lists = actors(node).of(listKind);
    await cluster.settle(lists.create("x"));
    const sends = [lists.send("x", first), ...[1, 2].map((n) => lists.send("x", { type: "add", n }))];
    const results = await cluster.settle(Promise.allSettled(sends));
    expect(results).toMatchObject([{ status }, { status: "fulfilled" }, { value: { context: { seen } } }]);
  });

  it("from the host's own node wait for their turn when thousands go to one shard", async () => {
    const { cluster, node } = await oneHost();
    const lists = actors(node).of(listKind);
    const ids = range(2_500).map(String);
    await cluster.settle(Promise.all(ids.map((id) => lists.create(id))));
    const sends = [...ids, "missing"].map((id) => lists.send(id, { type: "add", n: 1 }));
    const results = await cluster.settle(Promise.allSettled(sends));
    expect(results.filter(({ status }) => status === "rejected")).toMatchObject([
      { reason: { code: "ACTOR_NOT_FOUND", id: "missing", outcome: "notStarted" } },
    ]);
    expect((await cluster.settle(lists.send("0", { type: "add", n: 2 }))).context.seen).toEqual([1, 2]);
  });

  it("from the host's own node share nothing with their event, and name a part that cannot be stored", async () => {
    const { cluster, node } = await oneHost();
    const lists = actors(node).of(listKind);
    await cluster.settle(lists.create("x"));
    const event = { type: "add" as const, n: [1] as never };
    const sends = [lists.send("x", event), lists.send("x", event)];
    (event.n as number[]).push(2);
    expect((await cluster.settle(Promise.all(sends)))[1]?.context.seen).toEqual([[1], [1]]);
    await expect(lists.send("x", { type: "add", n: new Map() as never })).rejects.toMatchObject({
      code: "ACTOR_INVALID_EVENT",
      message: expect.stringContaining("event.n"),
    });
  });

  it("without a timeout of their own each wait for commandTimeoutMs, whichever others end before", async () => {
    const { cluster, client, lists } = await oneHost();
    await cluster.settle(lists.create("x"));
    cluster.world.kill("a");
    const { clock } = client;
    const stop = new AbortController();
    const waitedMs = async (afterMs: number, options = {}): Promise<number> => {
      await sleep(clock, afterMs);
      const startMs = clock.now();
      await lists.get(`id-${afterMs}`, options).catch(() => {});
      return Math.round(clock.now() - startMs);
    };
    const waits = [
      waitedMs(0, { signal: stop.signal }),
      waitedMs(100),
      waitedMs(200, { signal: stop.signal }),
      waitedMs(300),
    ];
    void sleep(clock, 500).then(() => stop.abort());
    const limitMs = NODE_DEFAULTS.commandTimeoutMs;
    expect(await cluster.settle(Promise.all(waits))).toEqual([500, limitMs, 300, limitMs]);
  });

  it("never apply an event that failed after later ones, although its answer was lost", async () => {
    const machine = createMachine({
      context: { seen: [] as string[] },
      on: {
        "*": {
          actions: assign(({ context, event }) => {
            if (event.type === "early" && context.seen.length === 0) throw new Error("it is too early");
            return { seen: [...context.seen, event.type] };
          }),
        },
      },
    });
    const picky = actorKind("picky", machine);
    const cluster = new Cluster();
    const observer = { count: (what: string) => void (what === "failure" && loseAnswer()) };
    let loseAnswer = (): void => {
      loseAnswer = () => {};
      cluster.world.network.cut(
        [cluster.world.host("a").name],
        [cluster.world.host("gateway").name, cluster.world.host("shop").name],
      );
      cluster.world.clock.setTimeout(() => cluster.world.network.heal(), 3_000);
    };
    await cluster.host("a", [picky], { state: memoryActors(), observer });
    const handle = actors(cluster.client()).of(picky);
    void handle.create("x");
    const sends = ["early", "late"].map((type) => handle.send("x", { type }));
    expect(await cluster.settle(Promise.allSettled(sends))).toMatchObject([
      { reason: { code: "ACTOR_STEP_FAILED", outcome: "unknown" } },
      { value: { context: { seen: ["late"] } } },
    ]);
  });

  it("send the event as it was at the call", async () => {
    const { cluster, lists } = await oneHost();
    void lists.create("x");
    const event = { type: "add" as const, n: 1 };
    const answer = lists.send("x", event);
    event.n = 2;
    expect((await cluster.settle(answer)).context.seen).toEqual([1]);
  });

  it("are answered one by one when their answers do not fit into one message", async () => {
    const cluster = new Cluster();
    const big = actorKind(
      "big",
      createMachine({
        context: { count: 0, text: "x".repeat(200_000) },
        on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
      }),
    );
    await cluster.host("a", [big]);
    const bigs = actors(cluster.client()).of(big);
    void bigs.create("x");
    const answers = await cluster.settle(Promise.all(range(10).map(() => bigs.send("x", { type: "add" }))));
    expect(answers.at(-1)?.context.count).toBe(10);
  });

  it("say notStarted only if no attempt can have arrived", async () => {
    const { cluster, lists } = await oneHost();
    await cluster.settle(lists.create("x"));
    cluster.world.host("a").pause(3_000);
    const first = lists.send("x", { type: "add", n: 1 }, { timeoutMs: 500 });
    const behind = lists.send("x", { type: "add", n: 2 }, { timeoutMs: 400 });
    expect(await cluster.settle(Promise.allSettled([first, behind]))).toMatchObject([
      { reason: { code: "ACTOR_UNAVAILABLE", outcome: "unknown" } },
      { reason: { code: "ACTOR_UNAVAILABLE", outcome: "notStarted" } },
    ]);
    expect((await cluster.settle(lists.get("x")))?.context.seen).not.toContain(2);
  });

  it("are bounded, end with their signal, and end with their node", async () => {
    const { cluster, client } = await oneHost();
    const lists = actors(client).of(listKind, { queueMax: 2 });
    cluster.world.kill("a");
    const stop = new AbortController();
    const calls = [lists.get("a", { signal: stop.signal }), lists.get("b"), lists.get("c")];
    const results = Promise.allSettled(calls);
    stop.abort(new Error("enough"));
    await cluster.settle(client.stop({ timeoutMs: 100 }));
    expect(await cluster.settle(results)).toMatchObject([
      { reason: { message: "enough" } },
      { reason: { code: "NODE_ENDED" } },
      { reason: { code: "ACTOR_OVERLOADED" } },
    ]);
  });

  it("wait at a host that an operator holds", async () => {
    const { cluster, lists } = await oneHost();
    await cluster.settle(cluster.root.call("shop.a", nodeOperations.hold, { by: "ops" }));
    await expect(cluster.settle(lists.create("x", undefined, { timeoutMs: 3_000 }))).rejects.toThrow(/held by ops/);
    await cluster.settle(cluster.root.call("shop.a", nodeOperations.release, { by: "ops" }));
    expect(await cluster.settle(lists.create("x"))).toMatchObject({ id: "x" });
  });
});

describe("bad input", () => {
  it("gets a typed error that names the actor", async () => {
    const { cluster, client, node, lists } = await oneHost();
    const untyped = actors(client).of("list");
    await cluster.settle(lists.create("x"));
    const codeOf = (call: Promise<unknown>) => cluster.settle(call).catch((error: unknown) => error);
    expect(await codeOf(actors(client).of("lsit").get("x"))).toMatchObject({ code: "ACTOR_KIND_UNKNOWN", id: "x" });
    expect(await codeOf(actors(client).of("lsit").list())).toMatchObject({ code: "ACTOR_KIND_UNKNOWN" });
    expect(await codeOf(lists.send("y", { type: "close" }))).toMatchObject({ code: "ACTOR_NOT_FOUND", id: "y" });
    expect(await codeOf(lists.until("y", "closed"))).toMatchObject({ code: "ACTOR_NOT_FOUND", id: "y" });
    expect(await codeOf(lists.watch("y").next())).toMatchObject({ code: "ACTOR_NOT_FOUND", id: "y" });
    for (const event of [{ type: "xstate.done.actor.x" }, { type: "add", n: () => 1 }, null]) {
      expect(await codeOf(untyped.send("x", event))).toMatchObject({ code: "ACTOR_INVALID_EVENT", id: "x" });
    }
    const invalid = [
      lists.get(""),
      lists.send("x", { type: "close" }, { idempotencyKey: "" }),
      lists.send("x", { type: "close" }, { commandId: "k" } as never),
      lists.list({ limit: 0 }),
      lists.until("x", 7 as never),
      actors(node).host([], { state: memoryActors() }),
      actors(node).host([listMachine as never], { state: memoryActors() }),
      actors(node).host([listKind], { state: memoryActors(), leaseMs: 10 }),
      actors(node).host([listKind], undefined as never),
      actors(node).host([listKind], {} as never),
    ];
    for (const result of await Promise.allSettled(invalid)) {
      expect(result).toMatchObject({ reason: { code: "INVALID_OPTION" } });
    }
    const url = actors(node).host([listKind], { state: "postgres://app:secret@db/shop" as never });
    await expect(url).rejects.toMatchObject({ message: expect.stringContaining("postgresActors"), value: "string" });
    expect(await codeOf(client.call("shop.a", "ft.actor.list.send", { id: 1 }))).toMatchObject({
      code: "INVALID_INPUT",
    });
    expect(await codeOf(client.request("ft.actor.list.register", {}))).toMatchObject({ code: "INVALID_INPUT" });
    expect(await cluster.settle(lists.get("x"))).toMatchObject({ revision: 1 });
  });
});

describe("authorize", () => {
  it("forbids a send with the option create by the rule for send", async () => {
    const authorize = ({ name }: PassingCall): boolean => !name.endsWith(".send");
    const { cluster, lists } = await oneHost({ root: { authorize } });
    const sent = lists.send("x", { type: "add", item: 1 } as never, { create: {} });
    await expect(cluster.settle(sent)).rejects.toMatchObject({ code: "FORBIDDEN" });
  });

  it("decides by kind and operation, also for nodes below the host", async () => {
    const authorize = ({ name }: PassingCall): boolean =>
      !name.startsWith("ft.actor.list.") || /\.(hosts|get)$/.test(name);
    const { cluster, lists } = await oneHost({ root: { authorize } });
    expect(await cluster.settle(lists.get("x"))).toBeNull();
    await expect(cluster.settle(lists.create("x"))).rejects.toMatchObject({ code: "FORBIDDEN", status: "notStarted" });
    const below = cluster.node("a.below");
    await cluster.settle(below.until("SYNCHRONIZED"));
    const request = below.request("ft.actor.list.create", { id: "x", items: [] });
    await expect(cluster.settle(request)).rejects.toMatchObject({ code: "UNKNOWN_COMMAND" });
  });
});

describe("until and watch", () => {
  it("yield every revision, and end with the actor", async () => {
    const { cluster, lists } = await oneHost();
    await cluster.settle(lists.create("x"));
    const changes = lists.watch("x");
    expect((await cluster.settle(changes.next())).value).toMatchObject({ revision: 1 });
    const never = lists.until("x", ({ context }) => context.seen.length > 50).catch((error: unknown) => error);
    for (const n of range(50)) void lists.send("x", { type: "add", n });
    void lists.send("x", { type: "close" });
    const revisions: number[] = [];
    const read = async (): Promise<void> => {
      for await (const { revision } of changes) revisions.push(revision);
    };
    await cluster.settle(read());
    expect(revisions).toEqual(range(52).map((n) => n + 2));
    expect(await cluster.settle(never)).toMatchObject({ code: "ACTOR_DONE" });
  });

  it("say where the actor is when the time is up, and notice a deletion", async () => {
    const { cluster, lists } = await oneHost();
    await cluster.settle(lists.create("x"));
    const deleted = lists.until("x", "closed").catch((error: unknown) => error);
    await expect(cluster.settle(lists.until("x", "closed", { timeoutMs: 1_000 }))).rejects.toThrow(/active in "open"/);
    await cluster.settle(lists.delete("x"));
    expect(await cluster.settle(deleted)).toMatchObject({ code: "ACTOR_NOT_FOUND" });
  });

  it("take no handler's place, and delay no node's stop", async () => {
    const cluster = new Cluster();
    const node = cluster.node("a", { concurrency: 1 });
    await cluster.settle(actors(node).host([listKind], { state: cluster.state }));
    const client = cluster.client();
    const lists = actors(client).of(listKind);
    await cluster.settle(Promise.all(range(40).map((n) => lists.create(`x${n}`))));
    const watches = range(40).map((n) => lists.watch(`x${n}`));
    await cluster.world.run(1_000);
    await cluster.settle(lists.send("x1", { type: "add", n: 1 }), 100);
    await cluster.settle(node.stop(), 500);
    await cluster.settle(client.stop(), 500);
    expect(await cluster.settle(Promise.all([watches[0]?.next(), watches[0]?.next()]))).toMatchObject([
      { done: false },
      { done: true },
    ]);
  });
});

describe("a paused actor", () => {
  it("raises an incident at the root, and goes on after resume", async () => {
    let isDown = true;
    const charge = fromPromise(async () => (isDown ? Promise.reject(new Error("the bank is down")) : 1));
    const machine = setup({ actors: { charge } }).createMachine({
      initial: "charging",
      states: { charging: { invoke: { src: "charge", onDone: "paid" } }, paid: {} },
    });
    const payment = actorKind("payment", machine, { retry: { maxAttempts: 2 } });
    const cluster = new Cluster();
    await cluster.host("a", [payment]);
    const payments = actors(cluster.client()).of(payment);
    await cluster.settle(payments.create("p"));
    await cluster.settle(payments.until("p", ({ status }) => status === "paused"));
    await cluster.world.run(100);
    const incidents = await cluster.settle(cluster.root.call("shop", nodeOperations.incidents, {}));
    expect(incidents.at(-1)).toMatchObject({ kind: "failure", path: "shop.a", text: expect.stringMatching(/payment/) });
    isDown = false;
    await cluster.settle(payments.resume("p"));
    await cluster.settle(payments.until("p", "paid"));
  });
});

describe("names with a typing error", () => {
  it("reject until at once if the machine is known", async () => {
    const { cluster, lists } = await oneHost();
    await cluster.settle(lists.create("x"));
    for (const state of ["closd", "open.wide", { open: "wide" }, ""]) {
      await expect(cluster.settle(lists.until("x", state as never))).rejects.toMatchObject({
        code: "INVALID_OPTION",
        message: expect.stringContaining("open, closing, closed"),
      });
    }
  });

  it("in sendToActor are logged once, and explained until the kind has a host", async () => {
    const warnings: unknown[] = [];
    const ignore = (): void => {};
    const warn = (fields: { event?: string }): unknown => fields.event === "actor.undelivered" && warnings.push(fields);
    const cluster = new Cluster();
    const node = cluster.node("a", { logger: { debug: ignore, info: ignore, warn, error: ignore } });
    const actions = sendToActor("list", "x", { type: "add", n: 1 });
    const sender = actorKind("sender", createMachine({ on: { post: { actions } } }));
    await cluster.settle(node.until("SYNCHRONIZED"));
    await cluster.settle(actors(node).host([sender], { state: cluster.state }));
    const senders = actors(node).of(sender);
    for (const id of ["a", "b", "c", "d", "quiet"]) await cluster.settle(senders.create(id));
    for (const id of ["a", "a", "b", "c", "d"]) await cluster.settle(senders.send(id, { type: "post" }));
    await cluster.world.run(5_000);
    expect(warnings).toMatchObject([{ kind: "sender", to: "list" }]);
    expect(await cluster.settle(senders.explain("a"))).toMatchObject({
      summary: expect.stringContaining("to list are undelivered"),
      undelivered: [{ kind: "list", count: 2, reason: expect.stringContaining("no node of this tree hosts") }],
    });
    expect((await cluster.settle(senders.explain("quiet"))).undelivered).toEqual([]);
    await cluster.world.run(100_000);
    expect(warnings).toHaveLength(1);
    await cluster.host("b");
    await cluster.world.run(40_000);
    expect((await cluster.settle(senders.explain("a"))).undelivered).toEqual([]);
  });
});

describe("check", () => {
  it("fails for a kind that the state lacks unless it is new, and does not record it", async () => {
    const cluster = new Cluster({ state: ({ clock }) => logActors(memoryLog({ clock })) });
    const { state } = cluster;
    const checker = actors(cluster.client());
    expect(await cluster.settle(checker.check([listKind], { state, newKinds: ["list"] }))).toMatchObject({
      ok: true,
      kinds: [{ isStored: false, problems: [] }],
    });
    expect(await cluster.settle(checker.check([listKind], { state }))).toMatchObject({
      ok: false,
      kinds: [{ isStored: false, problems: [{ reason: expect.stringContaining("list is not stored here") }] }],
    });
    await expect(checker.check([listKind], { state, newKinds: ["lst"] })).rejects.toThrow("newKinds must be");
  });

  it("finds the actors that a new machine would pause, without a host", async () => {
    const cluster = new Cluster({ state: ({ clock }) => logActors(memoryLog({ clock }), { shards: 2 }) });
    const node = await cluster.host("a");
    await cluster.settle(actors(node).of(listKind).create("x"));
    await cluster.settle(node.stop());
    const renamed = actorKind("list", createMachine({ version: "2", initial: "ajar", states: { ajar: {} } }));
    const { state } = cluster;
    const checker = actors(cluster.client());
    expect(await cluster.settle(checker.check([listKind], { state }))).toMatchObject({ ok: true });
    expect(await cluster.settle(checker.check([renamed], { state }))).toMatchObject({
      ok: false,
      kinds: [{ kind: "list", checked: 1, problems: [{ id: "x" }] }],
    });
  });
});
