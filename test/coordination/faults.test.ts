/** What becomes of locks when processes end, stand still or cannot be reached, in virtual time. */
import { expect, test } from "vitest";
import { memoryLog } from "../../src/index.js";
import { hosting, locks } from "../../src/services.js";
import { World } from "../tree/node/kit.js";
import { hosting as ownProcess } from "../tree/supervision/hosting.js";
import { Incarnations } from "../tree/supervision/kit.js";
import { ENGINES } from "./engines.js";
import { hostedTree, untilWaiting } from "./kit.js";
import { slowLog } from "./slow-log.js";

const NAME = "stock/A1";

test.for(ENGINES)("$name: who is killed holds nothing after its lease, and not before", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine, leaseMs: 5_000 });
  await world.settle(locks(a).acquire(NAME));
  const next = locks(b).acquire(NAME);
  await untilWaiting(world, shop, NAME, 1);
  const killedAtMs = world.nowMs;
  world.kill(a);
  await world.settle(next);
  expect(world.nowMs - killedAtMs).toBeGreaterThan(5_000 * 0.6);
  expect(world.nowMs - killedAtMs).toBeLessThan(5_000 + 1_100);
});

test.for(ENGINES)(
  "$name: a process that stands still longer than its lease knows it before it does anything, and its token is old",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const held = await world.settle(locks(a).acquire(NAME));
    const next = locks(b).acquire(NAME);
    await untilWaiting(world, shop, NAME, 1);
    world.processOf(a).stop();
    const later = await world.settle(next);
    expect(later.token).toBeGreaterThan(held.token);
    expect([held.isHeld, held.signal.aborted]).toEqual([false, true]);
    world.processOf(a).continue();
    expect(held.signal.reason).toMatchObject({ code: "LEASE_LOST" });
    await world.settle(held.release());
    expect(later.isHeld).toBe(true);
    await world.settle(later.release());
    await world.settle((await world.settle(locks(a).acquire(NAME))).release());
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: an idle lease is not renewed, one that is needed is, for as long as it takes",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const held = await world.settle(locks(a).acquire(NAME));
    await world.run(120_000);
    expect(held.isHeld).toBe(true);
    await world.settle(held.release());
    await world.run(30_000);
    const sinceMs = world.nowMs;
    await world.run(60_000);
    expect(world.sent("status.request", { sinceMs })).toEqual([]);
    await world.settle((await world.settle(locks(a).acquire(NAME))).release());
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: the next root goes on: what is held stays held by the same token, who waits gets it",
  async (engine) => {
    const { world, log, shop, a, b } = await hostedTree({ engine });
    const held = await world.settle(locks(a).acquire(NAME));
    const next = locks(b).acquire(NAME);
    await untilWaiting(world, shop, NAME, 1);
    await world.settle(shop.stop({ timeoutMs: 1_000 }));
    const second = world.node({ path: "shop", ...hosting(log) });
    await world.settle(second.start());
    await world.until(() => a.state === "SYNCHRONIZED" && b.state === "SYNCHRONIZED");
    expect(second.epoch > shop.epoch).toBe(true);
    expect((await world.settle(locks(second).describe(NAME))).holders[0]?.token).toBe(held.token);
    await world.run(30_000);
    expect(held.isHeld).toBe(true);
    await world.settle(held.release());
    const later = await world.settle(next);
    expect(later.token).toBeGreaterThan(held.token);
    await world.settle(later.release());
    await world.end(a, b);
    await world.end(second);
  },
);

test.for(ENGINES)(
  "$name: answers and notices that get lost are asked for again: nothing is granted or released twice",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const process = world.processOf(shop);
    const held = await world.settle(locks(a).acquire(NAME));
    const next = locks(b).acquire(NAME);
    await untilWaiting(world, shop, NAME, 1);
    process.passes = ({ subject }) => !subject.includes("shop.");
    const released = held.release();
    await world.run(3_000);
    process.passes = () => true;
    await world.settle(released);
    const later = await world.settle(next);
    expect((await world.settle(locks(b).describe(NAME))).holders).toMatchObject([{ token: later.token, count: 1 }]);
    await world.settle(later.release());
    expect(await world.settle(locks(b).list())).toEqual([]);
    await world.end(a, b);
    await world.end(shop);
  },
);

const SUPERVISED = ENGINES.flatMap((engine) => ["shop.a", "shop.a.b"].map((path) => ({ engine, path })));

test.for(SUPERVISED)("$engine.name: $path holds nothing once its supervisor saw it exit", async ({ engine, path }) => {
  const world = new World();
  const shop = world.node({ path: "shop", ...hosting(await engine.open(world)) });
  await world.settle(shop.start());
  const supervisor = path === "shop.a" ? shop : world.node({ path: "shop.a" });
  await world.up(...new Set([shop, supervisor]));
  const incarnations = new Incarnations();
  const start = ownProcess(world, incarnations, { node: {} });
  await world.settle(supervisor.startChild({ id: path.slice(-1), start }));
  const [child] = incarnations.nodes;
  if (child === undefined) throw new Error("no child was started");
  await world.settle(locks(child).acquire(NAME));
  const next = locks(shop).acquire(NAME);
  await untilWaiting(world, shop, NAME, 1);
  const killedAtMs = world.nowMs;
  incarnations.processes[0]?.kill();
  const held = await world.settle(next);
  expect(world.nowMs - killedAtMs).toBeLessThan(50);
  await world.settle(held.release());
  await world.end(supervisor);
  await world.end(shop);
});

test.for(ENGINES)("$name: of the end of a process that never asked for anything nobody is told", async (engine) => {
  const { world, a, b, shop } = await hostedTree({ engine });
  const incarnations = new Incarnations();
  const start = ownProcess(world, incarnations, { node: {} });
  await world.settle(a.startChild({ id: "idle", start }));
  const sinceMs = world.nowMs;
  incarnations.process.kill();
  await world.until(() => incarnations.attempts === 2);
  expect(world.sent("status.request", { sinceMs })).toEqual([]);
  await world.end(a, b);
  await world.end(shop);
});

test.for(ENGINES)(
  "$name: the older of two processes at a path, which nobody can call any more, still gets what it waits for",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const held = await world.settle(locks(b).acquire(NAME));
    let isDone = false;
    const work = async (): Promise<void> => {
      await using _ = await locks(older).acquire(NAME);
      isDone = true;
    };
    const older = world.node({ path: "shop.c", commands: { work } });
    await world.up(older);
    const done = shop.command("c", "work");
    await untilWaiting(world, shop, NAME, 1);
    const newer = world.node({ path: "shop.c" });
    await world.up(newer);
    await world.settle(held.release());
    await world.settle(done);
    expect(isDone).toBe(true);
    await world.settle((await world.settle(locks(newer).acquire(NAME))).release());
    await world.end(a, b, newer);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: a holder hears when its host cannot be reached for long, and when it is back; who waits meanwhile waits no longer than he wants",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const held = await world.settle(locks(a).acquire(NAME));
    const heard: boolean[] = [];
    held.onSuspended((isSuspended) => heard.push(isSuspended));
    const process = world.processOf(shop);
    process.passes = () => false;
    expect(await world.failure(locks(b).acquire("y", { timeoutMs: 1_000 }))).toMatchObject({
      code: "WAIT_TIMED_OUT",
      message: expect.stringContaining("no host has answered"),
    });
    await world.until(() => heard.length > 0);
    process.passes = () => true;
    await world.until(() => heard.length > 1);
    expect([heard, held.isHeld]).toEqual([[true, false], true]);
    await world.settle(held.release());
    await world.run(5_000);
    expect(await world.settle(locks(a).list())).toEqual([]);
    await world.end(a, b);
    await world.end(shop);
  },
);

test("a lease grows with the time that answers take, bears what would have ended it, and tells how long it is", async () => {
  const world = new World();
  let answerMs = 0;
  const shop = world.node({ path: "shop", ...hosting(slowLog(world, () => answerMs)) });
  const [a, b] = [world.node({ path: "shop.a" }), world.node({ path: "shop.b" })];
  await world.settle(shop.start());
  await world.up(shop, a, b);
  const held = await world.settle(locks(a).acquire(NAME));
  expect(held.leaseMs).toBe(10_000);
  for (answerMs of [1_900, 3_000, 5_000, 8_000]) await world.run(40_000);
  expect([held.isHeld, held.leaseMs]).toEqual([true, 32_000]);
  answerMs = 0;
  expect((await world.settle(locks(b).describe(NAME))).holders).toMatchObject([{ leaseMs: held.leaseMs }]);
  const next = locks(b).acquire(NAME);
  await untilWaiting(world, shop, NAME, 1);
  const killedAtMs = world.nowMs;
  world.kill(a);
  await world.settle((await world.settle(next)).release());
  expect(world.nowMs - killedAtMs).toBeGreaterThan(held.leaseMs * 0.6);
  await world.end(b);
  await world.end(shop);
});

// Its lease was in the backup and was renewed for ever, while the log gave its lock to others.
test.for(["an answer", "a notice"])(
  "who has a lock by %s that a restored log lacks loses it, and hears why",
  async (by) => {
    const { world, log, shop, a, b } = await hostedTree();
    await world.settle(locks(a).acquire("keeps the lease"));
    const first = await world.settle(locks(b).acquire(NAME));
    const queued = by === "a notice" ? locks(a).acquire(NAME) : null;
    await world.run(100);
    const backup = memoryLog({ clock: world.clock });
    const deaf = { record: () => {}, caughtUp: () => {}, reset: () => {}, failed: () => {} };
    const copy = backup.open("shop", deaf);
    const copying = log.open("shop", { ...deaf, record: (bytes) => copy.append(bytes) });
    await world.run(1);
    await copying.close();
    await world.settle(first.release());
    const held = await world.settle(queued ?? locks(a).acquire(NAME));
    await world.end(shop);
    await world.settle(world.node({ path: "shop", ...hosting({ ...backup, silenceMs: 300 }) }).start());
    await world.until(() => !held.isHeld);
    expect(held.signal.reason).toMatchObject({
      code: "LEASE_LOST",
      message: expect.stringContaining("has lost decisions"),
    });
  },
);

test("lockDelayMs keeps a lock from the next owner after a lost lease, but not after a release", async () => {
  const { world, shop, a, b } = await hostedTree({ leaseMs: 5_000, locks: { lockDelayMs: 60_000 } });
  await world.settle(locks(a).acquire(NAME));
  world.processOf(a).passes = () => false;
  const cutAtMs = world.clock.now();
  const lock = await world.settle(locks(b).acquire(NAME, { timeoutMs: 120_000 }), 70_000);
  expect(world.clock.now() - cutAtMs).toBeGreaterThan(60_000);
  await world.settle(lock.release());
  await world.settle(locks(shop).acquire(NAME), 1_000);
});
