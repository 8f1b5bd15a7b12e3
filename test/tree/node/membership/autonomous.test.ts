import { beforeEach, describe, expect, it } from "vitest";
import { startApp } from "../../../../src/app.js";
import { loggerFrom } from "../../../../src/base/logging/logger.js";
import { createNode, memoryTransport, type Node, pool, type Starter } from "../../../../src/index.js";
import { Fleet, type Options } from "../fleet-kit.js";

const HOUR_MS = 3_600_000;
let fleet: Fleet;
beforeEach(() => void (fleet = new Fleet()));

const site = (options: Options = {}, skewMs = 0) => fleet.node("hq.site", { autonomous: true, ...options }, { skewMs });
const living = (...nodes: Node[]) => nodes.map((node) => node.health.live);

describe("without its parent", () => {
  it("starts its children, is ready, and joins later without a restart or a new epoch", async () => {
    const node = site({ children: [fleet.child("till")], recoveryTimeoutMs: 1_000 });
    const states: string[] = [];
    node.on("state.changed", ({ state }) => void states.push(state));
    await fleet.run(60_000);
    expect([node.status.reasons, node.health.ready]).toEqual([["uplink"], true]);
    expect(await fleet.settle(node.command("till", "ping"))).toBe("pong");
    const { epoch } = node;
    const hq = fleet.node("hq");
    await fleet.run();
    expect(await fleet.settle(hq.command("site.till", "ping"))).toBe("pong");
    expect(states).toEqual(["CONNECTING", "DEGRADED", "SYNCHRONIZED"]);
    expect([node.epoch, fleet.starts]).toEqual([epoch, ["hq.site.till"]]);
  });

  it("warns that it is running without its parent", async () => {
    const warnings: unknown[] = [];
    site({ logger: loggerFrom((level) => (_fields, message) => void (level === "warn" && warnings.push(message))) });
    await fleet.run(60_000);
    expect(warnings).toContainEqual(expect.stringContaining("hq.site runs autonomously until it can join"));
  });

  it("recovers from each of many rare failures as quickly as from the first", async () => {
    const node = site({ children: [fleet.child("till")] });
    for (let failures = 1; failures <= 10; failures++) {
      await fleet.run(20_000);
      node.fail("jammed");
      await fleet.run(1_500);
      expect([node.state, fleet.starts.length]).toEqual(["DEGRADED", failures + 1]);
    }
  });

  it("serves its subtree after a pause, while a command of its parent waits for the parent's word", async () => {
    const ran: unknown[] = [];
    const handlers = { note: (who: unknown) => ran.push(who) };
    const hq = fleet.node("hq");
    const node = site({ commands: handlers, requests: handlers });
    const till = fleet.node("hq.site.till");
    await fleet.run();
    fleet.host(node).pause(5_000);
    void hq.tryCommand("site", "note", "parent");
    await fleet.run(100);
    fleet.cut([hq], [node, till]);
    await fleet.run(6_000);
    await fleet.settle(till.call("hq.site", "note", "call", { timeoutMs: 100 }));
    await fleet.settle(till.request("note", "request", { timeoutMs: 100 }));
    await fleet.settle(node.call("hq.site", "note", "itself", { timeoutMs: 100 }));
    expect(ran).toEqual(["call", "request", "itself"]);
  });

  it("counts its recovery timeout from the loss of a child", async () => {
    const node = site({ children: [{ id: "till" }], recoveryTimeoutMs: 10_000 });
    const till = fleet.node("hq.site.till");
    await fleet.run(9_000);
    const failed = node.until("FAILED", { timeoutMs: 30_000 }).then(() => node.clock.now());
    const leftAtMs = node.clock.now();
    await fleet.settle(till.stop());
    expect((await fleet.settle(failed)) - leftAtMs).toBeCloseTo(10_000, -3);
  });

  it("is shown to an inspector as autonomous, with its states", async () => {
    const snapshots: unknown[] = [];
    site({ inspect: (event) => void (event.type === "@xstate.snapshot" && snapshots.push(event.snapshot)) });
    await fleet.run();
    expect(snapshots.at(-1)).toMatchObject({ value: "DEGRADED", context: { isAutonomous: true, uplinkOpen: false } });
  });

  it("keeps a request for the root until the root is there", async () => {
    const node = site();
    await fleet.run();
    const answer = node.request("stock");
    await fleet.run();
    fleet.node("hq", { requests: { stock: () => 7 } });
    expect(await fleet.settle(answer)).toBe(7);
  });

  it("gives handlers the epoch of its store", async () => {
    const hq = fleet.node("hq");
    site({ epochStore: { next: () => 42 }, commands: { token: (_, { epoch }) => epoch } });
    await fleet.run();
    expect(Number(await fleet.settle(hq.command("site", "token")))).toBe(42);
  });

  it("takes its remote children back after a reboot with a clock that is behind", async () => {
    const first = site();
    const till = fleet.node("hq.site.till");
    await fleet.run();
    fleet.host(first).kill();
    const second = site({}, -HOUR_MS);
    await fleet.run();
    expect([second.child("till")?.link, till.state, second.epoch > first.epoch]).toEqual([
      "alive",
      "SYNCHRONIZED",
      true,
    ]);
  });
});

describe.each([0, -HOUR_MS, HOUR_MS])("two copies, the second with a clock that is off by %i ms", (skewMs) => {
  it.each(["first", "last"])("leave only the later one, if they reach the parent %s", async (when) => {
    const hq = fleet.node("hq");
    const older = [site(), fleet.node("hq.site.a")] as const;
    await fleet.run();
    const newer = [site({}, skewMs), fleet.node("hq.site.b")] as const;
    fleet.cut(older, [hq, ...newer]);
    await fleet.run(30_000);
    fleet.cut(newer, [hq]);
    await fleet.run(30_000);
    expect(living(older[0], newer[0])).toEqual([true, true]);
    fleet.world.heal();
    if (when === "last") fleet.cut([hq], [...older, ...newer]);
    await fleet.run(90_000);
    expect(living(older[0], newer[0])).toEqual([false, true]);
    await fleet.heal();
    expect(hq.child("site")?.status).toMatchObject({ state: "SYNCHRONIZED", available: 3 });
    expect(newer[0].epoch > older[0].epoch).toBe(true);
  });

  it("leave only the later one, if neither has ever had a parent", async () => {
    const older = site({ children: [fleet.child("till")] });
    await fleet.run(10_000);
    const newer = site({ children: [fleet.child("till")] }, skewMs);
    await fleet.run(30_000);
    expect(living(older, newer)).toEqual([false, true]);
    expect(await fleet.settle(newer.command("till", "ping"))).toBe("pong");
  });
});

const ownStarter: Starter = {
  async start({ path, transport, clock, random }) {
    const node = createNode({ path, transport, clock, random });
    await node.start();
    return {
      exited: node.ended.then((reason) => ({ kind: "shutdown", reason })),
      stop: (timeoutMs) => void node.shutdownTree({ timeoutMs }),
      kill: () => void node.stop({ timeoutMs: 1 }),
    };
  },
};

describe.each([
  ["a process", () => fleet.child("north")],
  ["a user's starter", () => ({ id: "north", start: ownStarter })],
])("below a region in %s", (_, region) => {
  async function deploy() {
    const hq = fleet.node("hq", { children: [region()] });
    const near = fleet.node("hq.north.site", { autonomous: true });
    const town = fleet.node("hq.north.town");
    const far = fleet.node("hq.north.town.site", { autonomous: true });
    await fleet.run();
    return { hq, near, town, far };
  }

  it.each<[string, (hq: Node) => unknown]>([
    ["stop", (hq) => hq.stop()],
    ["terminateChild", (hq) => hq.terminateChild("north")],
    ["failure", (hq) => hq.fail("broken")],
  ])("outlives an ancestor's %s, as ordinary nodes do", async (_name, act) => {
    const { hq, near, town, far } = await deploy();
    void act(hq);
    await fleet.run(500);
    expect([near, town, far].map(({ status }) => status.reasons)).toEqual([["uplink"], ["uplink"], []]);
    await fleet.run(30_000);
    expect(living(near, town, far)).toEqual([true, true, true]);
  });

  it.each([false, true])("ends with shutdownTree (after a stop has begun: %s)", async (isStopping) => {
    const { hq, near, town, far } = await deploy();
    if (isStopping) void hq.stop();
    await fleet.settle(hq.shutdownTree());
    expect(living(near, town, far)).toEqual([false, false, false]);
  });
});

it("outlives an ancestor that stops as an orphan, also as the member of a pool", async () => {
  const hq = fleet.node("hq");
  const region = fleet.node("hq.north", { onOrphaned: "stop", children: [pool("sites")] });
  const member = fleet.node("hq.north.sites.a", { autonomous: true });
  await fleet.run();
  await fleet.settle(hq.stop());
  await fleet.run();
  expect(living(region, member)).toEqual([false, true]);
});

describe("its parent", () => {
  it.each<[string, (hq: Node, node: Node) => unknown]>([
    ["a crash", (_, node) => fleet.host(node).kill()],
    ["a graceful stop", (_, node) => node.stop()],
    ["terminateChild", (hq) => hq.terminateChild("site")],
  ])("misses it after %s, until deleteChild", async (_, end) => {
    const hq = fleet.node("hq");
    fleet.node("hq.other");
    const node = site();
    await fleet.run();
    void end(hq, node);
    await fleet.run(400_000);
    expect(hq.status).toMatchObject({ state: "DEGRADED", nodes: 3, available: 2 });
    hq.deleteChild("site");
    expect([hq.state, hq.child("site")]).toEqual(["SYNCHRONIZED", undefined]);
  });

  it("forgets it after a forgetJoinedAfterMs that the user has set", async () => {
    const hq = fleet.node("hq", { forgetJoinedAfterMs: 20_000 });
    const node = site();
    await fleet.run();
    await fleet.settle(node.stop());
    await fleet.run(40_000);
    expect([hq.state, hq.children()]).toEqual(["SYNCHRONIZED", []]);
  });

  it("gives its place away at childrenMax, but that of an ordinary child first", async () => {
    const hq = fleet.node("hq", { childrenMax: 2 });
    for (const node of [site(), fleet.node("hq.worker")]) {
      await fleet.run(20_000);
      fleet.host(node).kill();
    }
    await fleet.run(30_000);
    fleet.node("hq.a");
    await fleet.run();
    expect(hq.children().map(({ id }) => id)).toEqual(["site", "a"]);
    fleet.node("hq.b");
    await fleet.run();
    expect(hq.children().map(({ id }) => id)).toEqual(["a", "b"]);
  });

  it("is complete again when an ordinary node takes the path", async () => {
    const hq = fleet.node("hq");
    const node = site();
    await fleet.run();
    await fleet.settle(node.stop());
    fleet.node("hq.site");
    await fleet.run();
    expect(hq.state).toBe("SYNCHRONIZED");
  });
});

it("a watcher learns of each end once", async () => {
  const hq = fleet.node("hq");
  const reasons: string[] = [];
  void (async () => {
    for await (const { reason } of hq.watch("hq", { subtree: true })) reasons.push(reason);
  })();
  for (const [reason, skewMs] of Object.entries({ first: HOUR_MS, second: -HOUR_MS })) {
    const node = site({}, skewMs);
    await fleet.run(10_000);
    await fleet.settle(node.stop({ reason }));
    await fleet.run(1_000);
  }
  expect(reasons).toEqual(["first", "second"]);
});

describe("the option", () => {
  it.each(["pause", "stop"] as const)("is rejected beside onOrphaned: %s", (onOrphaned) => {
    expect(() => site({ onOrphaned })).toThrow(/onOrphaned.*"continue" for an autonomous node/);
  });

  it("is rejected for a supervised child", async () => {
    const hq = fleet.node("hq");
    await fleet.run();
    const started = hq.startChild(fleet.child("site", { autonomous: true }));
    await expect(fleet.settle(started)).rejects.toThrow(/autonomous.*supervised child/);
  });

  it("is rejected for a replica", async () => {
    const started = startApp({ name: "shop", storage: "memory", parts: { node: { autonomous: true } } });
    await expect(started).rejects.toThrow(/parts\.node\.autonomous.*replica/);
  });

  it("changes nothing at a root", async () => {
    await using root = createNode({ path: "hq", transport: memoryTransport(), autonomous: true });
    await root.start();
    expect(root.state).toBe("SYNCHRONIZED");
  });

  it("can be added while remote children run", async () => {
    const hq = fleet.node("hq");
    const before = fleet.node("hq.site");
    fleet.node("hq.site.till");
    await fleet.run();
    await fleet.settle(before.stop());
    site({ epochStore: { next: (_, atLeast) => atLeast } });
    await fleet.run(10_000);
    expect(hq.child("site")?.status?.available).toBe(2);
  });

  it("asks for a restart of the remote children when it was taken away", async () => {
    fleet.node("hq");
    await fleet.run();
    const before = site();
    fleet.node("hq.site.till");
    await fleet.run();
    await fleet.settle(before.stop());
    const fenced = fleet.node("hq.site").events("node.fenced").next();
    expect((await fleet.settle(fenced)).value.error.message).toContain("restart that node's remote children");
  });
});
