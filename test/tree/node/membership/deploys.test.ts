/** A service is deployed without a gap: its next process starts, is SYNCHRONIZED, and then the one before is stopped. */
import { describe, expect, test } from "vitest";
import { type CommandOutcome, createNode, type Node } from "../../../../src/index.js";
import { type Here, SimulatedWorld } from "../../../../src/testing/index.js";
import { gate, World } from "../kit.js";

const SEEDS = Array.from({ length: 20 }, (_, n) => n + 1);

function service(version: string, workMs: number) {
  return (here: Here): Node => {
    const work = (): Promise<string> => new Promise((resolve) => here.clock.setTimeout(() => resolve(version), workMs));
    return createNode({ path: "shop.a", ...here, commands: { work } });
  };
}

/** Calls every millisecond, while one version replaces the other as soon as that says that it is ready. */
async function deploy(seed: number, children: readonly { readonly id: string }[], workMs: number) {
  const world = new SimulatedWorld({ seed, network: { maxDelayMs: seed } });
  const shop = world.process("shop", (here) => createNode({ path: "shop", ...here, children }));
  const older = world.process("older", service("v1", workMs));
  await world.until(() => shop.child("a")?.link === "alive", { withinMs: 10_000 });
  const outcomes: Promise<CommandOutcome>[] = [];
  const call = async (): Promise<void> => {
    outcomes.push(shop.tryCommand("a", "work"));
    await world.run(1);
  };
  const newer = world.process("newer", service("v2", workMs));
  while (newer.state !== "SYNCHRONIZED") await call();
  void older.stop();
  for (let n = 0; n < 100; n++) await call();
  await world.run(1_000);
  return Promise.all(outcomes);
}

describe("a deploy", () => {
  test.each([
    { child: "listed", children: [{ id: "a" }], workMs: 20 },
    { child: "listed", children: [{ id: "a" }], workMs: 1 },
    { child: "joined", children: [], workMs: 20 },
    { child: "joined", children: [], workMs: 1 },
  ])("refuses no plain command to a $child child that works for $workMs ms", async ({ children, workMs }) => {
    for (const seed of SEEDS) {
      const outcomes = await deploy(seed, children, workMs);
      const lost = outcomes.flatMap((each) => (each.status === "completed" ? [] : [each.error.message]));
      expect(lost, `seed ${seed}`).toEqual([]);
    }
  });
});

test("twenty deploys within a minute go through, each of a process that is at work", async () => {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const version = (n: number): Node => {
    const work = (): Promise<number> => new Promise((resolve) => world.clock.setTimeout(() => resolve(n), 2_000));
    return world.node({ path: "shop.a", commands: { work } });
  };
  let present = version(0);
  await world.up(shop, present);
  const startedAtMs = world.nowMs;
  for (let n = 1; n <= 20; n++) {
    const outcome = shop.tryCommand("a", "work");
    await world.run(100);
    const next = version(n);
    await world.up(next);
    await world.settle(present.stop());
    expect(await world.settle(outcome)).toMatchObject({ status: "completed", value: n - 1 });
    present = next;
  }
  expect(world.nowMs - startedAtMs).toBeLessThan(60_000);
  expect([present.state, shop.child("a")?.epoch]).toEqual(["SYNCHRONIZED", present.epoch]);
});

/** The next process is ready, but its parent does not hear it yet; the one before was stopped. */
async function between(world: World, { isBusy }: { readonly isBusy: boolean }) {
  const done = gate<string>();
  const shop = world.node({ path: "shop", children: [{ id: "a" }], commandTimeoutMs: 200_000 });
  const older = world.node({ path: "shop.a", commands: { slow: () => done.opened, version: () => "v1" } });
  await world.up(shop, older);
  const slow = isBusy ? shop.tryCommand("a", "slow") : null;
  await world.run(10);
  const newer = world.node({ path: "shop.a", commands: { version: () => "v2" } });
  const process = world.processOf(newer);
  process.passes = ({ frame }) => frame?.session === "";
  await world.up(newer);
  void older.stop({ timeoutMs: 60_000 });
  await world.run(10);
  expect(shop.child("a")?.link).toBe(isBusy ? "alive" : "left");
  return { shop, slow, newer: process, done };
}

describe.each([{ isBusy: true }, { isBusy: false }])("while the next process is on its way ($isBusy)", (situation) => {
  test("what cannot begin waits for it", async () => {
    const world = new World();
    const { shop, slow, newer, done } = await between(world, situation);
    const outcomes = Array.from({ length: 3 }, () => shop.tryCommand("a", "version"));
    await world.run(1_000);
    newer.passes = () => true;
    const expected = { status: "completed", value: "v2" };
    expect(await world.settle(Promise.all(outcomes), 5_000)).toMatchObject([expected, expected, expected]);
    done.open("well");
    if (slow !== null) expect(await world.settle(slow, 1_000)).toMatchObject({ status: "completed", value: "well" });
  });

  test("but is refused soon after the older one's end if it does not come", async () => {
    const world = new World();
    const { shop, newer, done } = await between(world, situation);
    newer.kill();
    const pending = shop.tryCommand("a", "version");
    await world.run(1_000);
    done.open("well");
    const outcome = await world.settle(pending, 11_000);
    const code = "UNAVAILABLE";
    expect(outcome).toMatchObject({ status: "notStarted", error: { code } });
    expect(await world.settle(shop.tryCommand("a", "version"), 10)).toMatchObject({ error: { code } });
  });
});

describe("a child that takes nothing new", () => {
  /** `shop` over `shop.a`, which is at work, over `shop.a.x`. */
  async function atWork(world: World) {
    const done = gate<string>();
    const shop = world.node({ path: "shop", children: [{ id: "a" }] });
    const commands = { slow: () => done.opened, version: () => "v1" };
    const a = world.node({ path: "shop.a", commands, children: [{ id: "x" }] });
    await world.up(shop, a, world.node({ path: "shop.a.x", commands: { version: () => "x" } }));
    await world.until(() => shop.state === "SYNCHRONIZED");
    const slow = shop.tryCommand("a", "slow", null, { commandId: "mine" });
    await world.run(10);
    return { shop, a, slow, done };
  }

  test("after drain tells its parent at once, which refuses for it", async () => {
    const world = new World();
    const { shop, a, slow, done } = await atWork(world);
    void a.drain();
    await world.run(1);
    expect(shop.child("a")).toMatchObject({ link: "alive", status: { draining: true } });
    const sinceMs = world.nowMs;
    const refused = await world.settle(shop.tryCommand("a", "version"), 10);
    expect(refused).toMatchObject({ status: "notStarted", attempts: 0, error: { code: "DRAINING" } });
    expect(world.sent("command.run", { sinceMs })).toEqual([]);
    const below = await world.settle(shop.tryCommand("a.x", "version"), 10);
    expect(below).toMatchObject({ value: "x" });
    const again = shop.tryCommand("a", "slow", null, { commandId: "mine" });
    done.open("well");
    expect(await world.settle(Promise.all([slow, again]))).toMatchObject([{ value: "well" }, { value: "well" }]);
  });

  test("after stop has its parent keep the calls for it and its subtree, which its successor gets", async () => {
    const world = new World();
    const { shop, a, slow, done } = await atWork(world);
    const stopped = a.stop();
    await world.run(1);
    expect(shop.child("a")).toMatchObject({ link: "alive", status: { draining: true } });
    const kept = [shop.tryCommand("a", "version"), shop.tryCommand("a.x", "version")];
    const again = shop.tryCommand("a", "slow", null, { commandId: "mine" });
    await world.run(1_000);
    done.open("well");
    expect(await world.settle(Promise.all([slow, again]))).toMatchObject([{ value: "well" }, { value: "well" }]);
    await world.settle(stopped);
    await world.up(world.node({ path: "shop.a", commands: { version: () => "v2" }, children: [{ id: "x" }] }));
    expect(await world.settle(Promise.all(kept), 1_000)).toMatchObject([{ value: "v2" }, { value: "x" }]);
  });
});
