/** Schedules and tasks when the root's wall clock is wrong for a while. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { createNode, memoryLog, memoryTransport, type Node } from "../../src/index.js";
import { backupLog } from "../../src/log/backup/backup.js";
import { restoreLog } from "../../src/log/backup/restore.js";
import { hosting, type HostingOptions, schedules, tasks } from "../../src/services.js";
import { SkippingClock } from "../../src/testing/index.js";
import { World } from "../tree/node/kit.js";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

function ignore(): void {}

/** A root that runs its own tasks. Times are minutes since the full minute at which it started, by the true clock. */
async function shopWithClock(options: HostingOptions = {}) {
  const world = new World();
  await world.run(MINUTE - (world.clock.wallNow() % MINUTE));
  const zeroMs = world.clock.wallNow();
  const log = memoryLog({ clock: world.clock });
  const warnings: object[] = [];
  const logger = { debug: ignore, info: ignore, error: ignore, warn: (fields: object) => void warnings.push(fields) };
  const ran: [what: string | number, minute: number][] = [];
  const minuteOf = (atMs: number): number => Math.floor((atMs - zeroMs) / MINUTE);
  let offMs = 0;
  let root: Node;
  const start = async (): Promise<void> => {
    const process = world.process();
    const clock = Object.create(process.clock, { wallNow: { value: () => world.clock.wallNow() + offMs } });
    root = world.node({ path: "shop", process, clock, logger, ...hosting(log, { leaseMs: HOUR, ...options }) });
    await world.settle(root.start());
    const working = tasks(root).work({
      job: ({ id, meta }) => {
        const scheduledAt = meta?.["scheduledAt"];
        const what = typeof scheduledAt === "string" ? minuteOf(Date.parse(scheduledAt)) : id;
        ran.push([what, minuteOf(world.clock.wallNow())]);
      },
    });
    await world.settle(working);
  };
  const restart = async (toMs = offMs): Promise<void> => {
    await world.settle(root.stop());
    offMs = toMs;
    await start();
  };
  await start();
  return {
    ran,
    warnings,
    restart,
    jump: async (toMs: number): Promise<void> => void (offMs = toMs),
    at: (minute: number) => zeroMs + minute * MINUTE,
    until: (minute: number) => world.run(zeroMs + minute * MINUTE - world.clock.wallNow()),
    create: (id: string, more: object = {}) => world.settle(tasks(root).create({ type: "job", id, ...more })),
    declare: (more: object = {}) =>
      world.settle(schedules(root).declare("tick", { everyMs: MINUTE, task: { type: "job" }, ...more })),
    ask: <Value>(call: (root: Node) => Promise<Value>) => world.settle(call(root)),
  };
}

describe.each(["jump", "restart"] as const)("a clock that changes by a %s", (setClock) => {
  test("makes a schedule continue at the corrected time, and skip only the ticks that fired", async () => {
    const shop = await shopWithClock();
    await shop.declare();
    await shop.until(1.5);
    await shop[setClock](5 * MINUTE);
    await shop.until(2.5);
    await shop[setClock](0);
    await shop.until(8.5);
    expect(shop.ran).toEqual([
      [1, 1],
      [6, 1],
      [7, 2],
      [3, 3],
      [4, 4],
      [5, 5],
      [8, 8],
    ]);
  });

  test("owes no ticks for the time that it was behind", async () => {
    const shop = await shopWithClock();
    await shop.declare({ missed: "all" });
    await shop.until(1.2);
    await shop[setClock](-9 * HOUR);
    await shop.until(1.6);
    await shop[setClock](0);
    await shop.until(3.5);
    expect(shop.ran).toEqual([
      [1, 1],
      [2, 2],
      [3, 3],
    ]);
  });

  test("runs later tasks at their runAt and after their delay, through a change of root", async () => {
    const shop = await shopWithClock();
    await shop[setClock](9 * HOUR);
    await shop.create("wrong delay", { delayMs: 3.2 * MINUTE });
    await shop[setClock](0);
    await shop.create("date", { runAt: shop.at(4.2) });
    await shop.create("delay", { delayMs: 5.2 * MINUTE });
    await shop.until(2);
    await shop.restart();
    await shop.until(6);
    expect(shop.ran).toEqual([
      ["wrong delay", 3],
      ["date", 4],
      ["delay", 5],
    ]);
  });

  test("cancels, and forgets in time, the tasks that it stamped while it was ahead", async () => {
    const shop = await shopWithClock({ tasks: { endedMs: 2 * MINUTE } });
    await shop[setClock](9 * HOUR);
    await shop.create("done");
    await shop.create("idle", { type: "other" });
    await shop.until(0.5);
    await shop[setClock](0);
    await shop.ask((root) => tasks(root).cancelMany({ type: "other" }));
    const counts = async () => (await shop.ask((root) => tasks(root).stats())).tasks;
    expect(await counts()).toMatchObject({ completed: 1, cancelled: 1 });
    await shop.until(3);
    expect(await counts()).toMatchObject({ completed: 0, cancelled: 0 });
  });

  test("is reported", async () => {
    const shop = await shopWithClock();
    await shop[setClock](9 * HOUR);
    await shop.create("one");
    await shop[setClock](0);
    await shop.until(1);
    const jumps = [9 * HOUR, -9 * HOUR].map((byMs) => ({ event: "clock.jumped", byMs }));
    const lag = { event: "clock.behindLog", byMs: expect.closeTo(9 * HOUR, -4) };
    expect(shop.warnings).toMatchObject(setClock === "jump" ? jumps : [lag]);
  });
});

test("a root that starts with its clock ahead restores the timers that it took over once the clock is corrected", async () => {
  const shop = await shopWithClock();
  await shop.create("date", { runAt: shop.at(6.2) });
  await shop.create("delay", { delayMs: 7.2 * MINUTE });
  await shop.restart(5 * MINUTE);
  await shop.jump(0);
  await shop.until(8);
  expect(shop.ran).toEqual([
    ["date", 6],
    ["delay", 7],
  ]);
});

test("a delay that is longer than the clock's error keeps its due time after the clock has caught up", async () => {
  const shop = await shopWithClock();
  await shop.restart(3 * MINUTE);
  await shop.restart(0);
  await shop.create("delay", { delayMs: 6.2 * MINUTE });
  await shop.until(4);
  await shop.restart();
  await shop.until(7);
  expect(shop.ran).toEqual([["delay", 6]]);
});

test("a rate limit's period is neither cut short by a jump nor restarted by the next root", async () => {
  const shop = await shopWithClock();
  const rateLimit = { key: "api", max: 1, perMs: 4.2 * MINUTE };
  for (const id of ["first", "second"]) await shop.create(id, { rateLimit });
  await shop.until(0.2);
  await shop.jump(9 * HOUR);
  await shop.until(1);
  await shop.jump(0);
  await shop.until(3);
  await shop.restart();
  await shop.until(5);
  expect(shop.ran).toEqual([
    ["first", 0],
    ["second", 4],
  ]);
});

test("a backup of a log that was ahead does not make a later task run now", async () => {
  const folder = mkdtempSync(join(tmpdir(), "wrong-clock-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [file, original, restored] = [join(folder, "shop.backup"), memoryLog(), memoryLog()];
  const clock = new SkippingClock();
  clock.skip(9 * HOUR);
  const first = createNode({ path: "shop", transport: memoryTransport(), clock, ...hosting(original) });
  await first.start();
  await first.stop();
  await backupLog("shop", { log: original, file });
  await restoreLog(file, { log: restored });
  await using shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(restored) });
  await shop.start();
  await tasks(shop).create({ type: "job", runAt: Date.now() + HOUR });
  expect((await tasks(shop).stats()).tasks).toMatchObject({ delayed: 1, waiting: 0 });
});
