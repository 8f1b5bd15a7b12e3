import { describe, expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import { startApp } from "../../../src/app.js";
import {
  createNode,
  DependencyDownError,
  machineAt,
  memoryTransport,
  type Node,
  type StartContext,
} from "../../../src/index.js";
import { feedOf, Fleet, type Member, stateAt, threeReplicas } from "./singleton-fleet.js";

const machine = createMachine({
  context: ({ input }) => ({ token: (input as { token: number }).token, count: 0 }),
  initial: "idle",
  states: { idle: { on: { go: "busy" } }, busy: {} },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

describe("a singleton", () => {
  it("runs on the first replica, and the others stand by without missing it", async () => {
    const { fleet, first, second } = await threeReplicas();
    expect([stateAt(first), stateAt(second), fleet.runs.length]).toEqual(["running", "stopped", 1]);
    expect(second.node.actor.getSnapshot().context.counts.expected).toBe(0);
    expect(() => second.node.deleteChild("feed")).toThrow("standing by");
  });

  it("moves to the newest replica as soon as it has ended", async () => {
    const { fleet, first } = await threeReplicas();
    const newest = await fleet.start();
    const old = fleet.latest;
    void first.stop();
    await fleet.until(() => old.isOver);
    await fleet.until(() => stateAt(newest) === "running", 100);
    expect([fleet.overlaps, fleet.latest.token > old.token]).toEqual([0, true]);
  });

  it("passes over a standby that is stopping", async () => {
    const { fleet, first, second, where } = await threeReplicas();
    const stopping = await fleet.start();
    stopping.node.onStop("slow", () => new Promise(() => {}));
    void stopping.stop();
    void first.stop();
    expect(await fleet.settle(where(), 2_000)).toBe(feedOf(second));
    expect(fleet.runs).toHaveLength(2);
  });

  it("restarts in place with its token, moves for a cooldown, and stands again afterwards", async () => {
    const { fleet, first, second } = await threeReplicas();
    const { token } = fleet.latest;
    for (let runs = 1; runs <= 4; runs++) {
      expect([fleet.latest.node.path, fleet.latest.token]).toEqual([feedOf(first), token]);
      fleet.latest.node.fail("bad frame");
      await fleet.until(() => fleet.runs.length > runs && fleet.latest.node.state === "SYNCHRONIZED");
    }
    expect([stateAt(first), fleet.latest.node.path]).toEqual(["cooling", feedOf(second)]);
    await fleet.settle(second.stop());
    await fleet.until(() => stateAt(first) === "running", 30_000);
    expect(fleet.overlaps).toBe(0);
  });

  it.for<[string, () => Promise<never>]>([
    ["hangs", () => new Promise(() => {})],
    ["lacks a dependency", () => Promise.reject(new DependencyDownError("no route"))],
  ])("moves if its start always %s on one replica", async ([, start]) => {
    const fleet = new Fleet();
    const broken = await fleet.start([fleet.feed({ start })]);
    const healthy = await fleet.start();
    await fleet.until(() => stateAt(healthy) === "running");
    expect(broken.node.whichChildren()).toMatchObject([{ generation: 4 }]);
  });

  it("starts within its backoff when a dependency that all replicas lacked is back", async () => {
    const fleet = new Fleet();
    let isDown = true;
    const start = (context: StartContext) =>
      isDown ? Promise.reject(new DependencyDownError("no route")) : fleet.feed().start(context);
    const parts = { node: { supervision: { backoff: { maxMs: 1_000 } } } };
    await fleet.start([fleet.feed({ start })], parts);
    await fleet.start([fleet.feed({ start })], parts);
    await fleet.world.run(15_000);
    isDown = false;
    await fleet.world.run(1_200);
    expect(fleet.runs).toMatchObject([{ isOver: false }]);
  });

  it.for(["terminateChild", "onFailure"])("moves after %s, and restartChild stands again", async (how) => {
    const { fleet, first, second } = await threeReplicas({ onFailure: () => "stop" });
    if (how === "onFailure") fleet.latest.node.fail("no licence");
    else void first.node.terminateChild("feed");
    await fleet.until(() => stateAt(second) === "running", 1_200);
    expect(await fleet.settle(first.node.restartChild("feed"))).toMatchObject({ state: "stopped" });
    await fleet.settle(second.node.terminateChild("feed"));
    await fleet.until(() => stateAt(first) === "running", 100);
    await fleet.settle(first.node.terminateChild("feed"));
    expect(await fleet.settle(first.node.restartChild("feed"))).toMatchObject({ state: "running" });
    expect(fleet.overlaps).toBe(0);
  });

  it("moves when its replica fails, which stands again after its recovery", async () => {
    const { fleet, first, second } = await threeReplicas();
    first.node.fail("disk");
    await fleet.until(() => stateAt(second) === "running", 3_000);
    await fleet.settle(second.stop());
    await fleet.until(() => stateAt(first) === "running");
    expect(fleet.overlaps).toBe(0);
  });

  it("is killed before its successor starts if its replica is cut off, which counts as no restart", async () => {
    const { fleet, first, second } = await threeReplicas();
    first.host.disconnect();
    await fleet.until(() => stateAt(first) !== "running", 10_000);
    // Its stop hook would take a second.
    await fleet.until(() => fleet.latest.isOver, 60);
    await fleet.until(() => stateAt(second) === "running", 15_000);
    expect(first.node.whichChildren()).toMatchObject([{ state: "stopped", restartsLeft: 3 }]);
    first.host.reconnect();
    await fleet.settle(second.stop());
    await fleet.until(() => stateAt(first) === "running");
    expect(fleet.overlaps).toBe(0);
  });

  it("stays through a short outage, in which its replica reaches it, and through a change of the root", async () => {
    const { fleet, web, first, second } = await threeReplicas();
    first.host.disconnect();
    expect(await fleet.settle(first.node.call("shop.feed", "where"), 100)).toBe(feedOf(first));
    await fleet.world.run(2_000);
    first.host.reconnect();
    await fleet.settle(web.stop());
    await fleet.world.run(30_000);
    expect(await fleet.settle(second.node.call("shop.feed", "where"))).toBe(feedOf(first));
    expect(fleet.runs).toHaveLength(1);
  });

  it("is not declared if its first start fails or its election is refused", async () => {
    const fleet = new Fleet();
    const { node } = await fleet.start([], { services: { elections: { electionsMax: 1 } } });
    const broken = fleet.feed({ start: () => Promise.reject(new Error("no key")) });
    await expect(fleet.settle(node.startChild(broken))).rejects.toThrow("no key");
    expect(await fleet.settle(node.startChild(fleet.feed()))).toMatchObject({ state: "running" });
    await expect(fleet.settle(node.startChild(fleet.feed({ id: "other" })))).rejects.toThrow("electionsMax");
    expect(node.whichChildren().map(({ id }) => id)).toEqual(["feed"]);
  });

  it('is shared by the callers of a replica with ifExists: "use"', async () => {
    const fleet = new Fleet();
    const first = await fleet.start([], { services: { elections: { electionsMax: 1 } } });
    const second = await fleet.start([]);
    const useTwice = ({ node }: Member, parts = {}) => {
      const use = () => node.startChild(fleet.feed(parts), { ifExists: "use" }).then(({ state }) => state, String);
      return fleet.settle(Promise.all([use(), use()]));
    };
    expect(await useTwice(first)).toEqual(["running", "running"]);
    expect(await useTwice(second)).toEqual(["stopped", "stopped"]);
    expect(await useTwice(second)).toEqual(["stopped", "stopped"]);
    const refused = expect.stringContaining("electionsMax");
    expect(await useTwice(first, { id: "other" })).toEqual([refused, refused]);
    void first.node.terminateChild("feed");
    expect(await useTwice(first)).toEqual(["stopped", "stopped"]);
    await fleet.until(() => stateAt(second) === "running");
    expect([fleet.runs.length, fleet.overlaps]).toEqual([2, 0]);
  });

  it.for([1, 2, 3, 4, 5, 6])("never overlaps under the faults of seed %i", async (seed) => {
    const fleet = new Fleet(seed);
    const members = [await fleet.start(), await fleet.start(), await fleet.start()];
    const pick = <Item>(items: readonly Item[]) => items[Math.floor(fleet.world.random() * items.length)] as Item;
    const replace = async (member: Member) => void (members[members.indexOf(member)] = await fleet.start());
    const faults: ((member: Member) => unknown)[] = [
      (member) => (fleet.kill(member), replace(member)),
      (member) => (void member.stop(), replace(member)),
      ({ node }) => node.fail("fault"),
      () => fleet.latest.node.fail("crash"),
      ({ host }) => (host.disconnect(), fleet.world.run(pick([1_000, 9_000, 14_000])).then(() => host.reconnect())),
    ];
    for (let round = 0; round < 12; round++) {
      await pick(faults)(pick(members));
      await fleet.world.run(pick([0, 500, 5_000]));
    }
    await fleet.world.run(45_000);
    const tokens = fleet.runs.map(({ token }) => token);
    expect([fleet.overlaps, tokens]).toEqual([0, tokens.toSorted((one, other) => one - other)]);
    for (const { node } of members)
      expect(await fleet.settle(node.call("shop.feed", "where"))).toBe(fleet.latest.node.path);
  });
});

describe("calls to a singleton's alias", () => {
  it("wait through a move, and run once and in order", async () => {
    const { fleet, first, second, where } = await threeReplicas();
    await fleet.settle(where(0));
    void first.stop();
    const calls = [];
    for (let input = 1; input < 100; input++) {
      calls.push(where(input));
      await fleet.world.run(20);
    }
    expect(new Set(await fleet.settle(Promise.all(calls)))).toEqual(new Set([feedOf(second)]));
    expect(fleet.handled).toEqual(Array.from({ length: 100 }, (_, input) => input));
  });

  it("keep their order while the alias is first resolved, and through a move", async () => {
    const fleet = new Fleet();
    const [, first, second] = [await fleet.start([]), await fleet.start(), await fleet.start()];
    const web = await fleet.start([]);
    const inputs = Array.from({ length: 1_500 }, (_, input) => input);
    const calls = [];
    for (const input of inputs) {
      if (input === 100) void first.stop();
      calls.push(web.node.call("shop.feed", "where", input));
      await fleet.world.run(1);
    }
    expect(new Set(await fleet.settle(Promise.all(calls)))).toEqual(new Set([feedOf(first), feedOf(second)]));
    expect(fleet.handled).toEqual(inputs);
  });

  it("are repeated after a kill only if they are idempotent", async () => {
    const { fleet, web, first, second } = await threeReplicas();
    const once = web.node.call("shop.feed", "slow", "once").catch((error: unknown) => error);
    const repeated = web.node.call("shop.feed", "slow", "repeated", { idempotent: true });
    await fleet.until(() => fleet.handled.length === 2);
    fleet.kill(first);
    expect(await fleet.settle(repeated)).toBe(feedOf(second));
    expect(await once).toMatchObject({ status: "unknown" });
    expect(fleet.handled).toEqual(["once", "repeated", "repeated"]);
  });

  it("wait for a singleton that was known, until their timeout or signal", async () => {
    const { fleet, first, second, where } = await threeReplicas();
    await fleet.settle(where("before"));
    await fleet.settle(Promise.all([first.stop(), second.stop()]));
    const controller = new AbortController();
    const aborted = where("aborted", { signal: controller.signal }).catch(() => "rejected");
    const patient = where("patient");
    await expect(fleet.settle(where("late", { timeoutMs: 2_000 }))).rejects.toMatchObject({
      code: "DEADLINE_EXCEEDED",
      status: "notStarted",
    });
    controller.abort();
    const next = await fleet.start();
    expect([await aborted, await fleet.settle(patient)]).toEqual(["rejected", feedOf(next)]);
    expect(fleet.handled).toEqual(["before", "patient"]);
  });

  it.for(["shop.fead", "shop.feed.typo"])("fail at once for %s", async (path) => {
    const { fleet, web } = await threeReplicas();
    await expect(fleet.settle(web.node.call(path, "where"), 200)).rejects.toMatchObject({ code: "UNKNOWN_CHILD" });
  });

  it("come from nodes below a replica, and are authorized by the real path", async () => {
    const fleet = new Fleet();
    const below: Node[] = [];
    const start = ({ path, transport, clock, random }: StartContext) => {
      below.push(createNode({ path, transport, clock, random }));
      return below.at(-1) as Node;
    };
    const authorize = ({ path, name }: { path: string; name: string }) => path !== "shop.feed" && name !== "slow";
    const parts = { node: { authorize }, root: { authorize } };
    const leader = await fleet.start([fleet.feed(), { id: "api", start }], parts);
    await fleet.start([{ id: "api", start }], parts);
    expect(below).toHaveLength(2);
    for (const node of below) {
      expect(await fleet.settle(node.call("shop.feed", "where"))).toBe(feedOf(leader));
      await expect(fleet.settle(node.call("shop.feed", "slow"))).rejects.toMatchObject({ code: "FORBIDDEN" });
    }
  });

  it.for(["terminateChild", "stop", "kill"])("let watch and until follow a machine after %s", async (how) => {
    const fleet = new Fleet();
    const children = [{ id: "feed", machine, singleton: true, input: (term: object) => term }];
    const [web, first] = [await fleet.start([]), await fleet.start(children), await fleet.start(children)];
    const feed = machineAt<typeof machine>(web.node, "shop.feed");
    const busy = feed.until("busy");
    const tokens = new Set<number>();
    void (async () => {
      for await (const { context } of feed.watch()) tokens.add(context.token);
    })();
    await fleet.settle(feed.send({ type: "add" }));
    if (how === "kill") fleet.kill(first);
    else await fleet.settle(how === "stop" ? first.stop() : first.node.terminateChild("feed"));
    await fleet.until(() => tokens.size === 2);
    await fleet.settle(feed.send({ type: "go" }));
    expect((await fleet.settle(busy)).context).toEqual({ token: Math.max(...tokens), count: 0 });
  });
});

describe("the option singleton", () => {
  const child = { id: "feed", machine, singleton: true };

  it.for<[string, object]>([
    ["critical", { children: [{ ...child, critical: true }] }],
    ["significant", { children: [{ ...child, significant: true }] }],
    ["restart", { children: [{ ...child, restart: "transient" }] }],
    [".id", { children: [{ ...child, id: "replicas" }] }],
    ["singleton", { children: [{ ...child, singleton: "yes" }] }],
    ["start", { children: [{ id: "feed", singleton: true }] }],
    ["outlivesParent", { children: [{ id: "feed", singleton: true, start: { start() {}, outlivesParent: true } }] }],
    ["strategy", { children: [child], parts: { node: { supervision: { strategy: "rest_for_one" } } } }],
    ["template", { parts: { node: { supervision: { template: { machine, singleton: true } } } } }],
  ])("is rejected with an error that names %s", async ([name, options]) => {
    const error = { name: "InvalidOptionError", message: expect.stringContaining(name) };
    await expect(startApp({ name: "shop", storage: "memory", ...options })).rejects.toMatchObject(error);
  });

  it("is rejected outside a replica", () => {
    expect(() => createNode({ path: "shop", transport: memoryTransport(), children: [child] })).toThrow("singleton()");
  });
});
