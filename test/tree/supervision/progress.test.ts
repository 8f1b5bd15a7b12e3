/** Progress, not only liveness: a live child that gets nowhere is ended and started again by the same rules. */
import { describe, expect, test } from "vitest";
import type { ProgressRequirement } from "../../../src/index.js";
import { forever, states, World } from "../node/kit.js";
import { type ChildParts, family, only } from "./kit.js";

const WITHIN_MS = 10_000;

async function running(requireProgress: ProgressRequirement, child: ChildParts = {}) {
  const world = new World();
  const parts = family(world, ["a", "b"], { each: { a: { ...child, requireProgress } } });
  await world.up(parts.shop);
  parts.decisions.length = 0;
  return { world, ...parts };
}

describe("required while calls run or wait", () => {
  test("a child whose call gets nowhere is killed, counted and started again", async () => {
    const { world, shop, of, decisions } = await running({ withinMs: WITHIN_MS }, { commands: { hang: forever } });
    const entered = states(shop);
    const outcome = shop.tryCommand("a", "hang", {}, { timeoutMs: 600_000 });
    const atMs = world.nowMs;
    await world.until(() => only(decisions, "killed").length === 1);
    // It is told with the heartbeat, and looked at with it.
    expect(world.nowMs - atMs).toBeGreaterThanOrEqual(WITHIN_MS);
    expect(world.nowMs - atMs).toBeLessThan(WITHIN_MS + 5_000);
    expect(await world.settle(outcome, 1_000)).toMatchObject({ status: "unknown" });
    await world.until(() => of("a").nodes.length === 2 && shop.state === "SYNCHRONIZED");
    expect(only(decisions, "killed")[0]?.reason).toMatch(/^no progress for \d+ ms$/);
    expect(only(decisions, "restarting")).toMatchObject([
      { exit: "failed", reason: expect.stringMatching(/^no progress for/), budgetLeft: { child: 2 } },
    ]);
    expect(entered).not.toContain("FAILED");
    await world.run(60_000);
    expect(of("a").nodes).toHaveLength(2);
  });

  test("an idle child makes none and need not", async () => {
    const { world, of, decisions } = await running({ withinMs: WITHIN_MS });
    await world.run(300_000);
    expect(decisions).toEqual([]);
    expect(of("a").attempts).toBe(1);
  });

  test("calls that end count, whatever comes of them", async () => {
    let count = 0;
    const flaky = (): number => {
      if (count++ % 2 === 0) throw new Error("no");
      return count;
    };
    const { world, shop, decisions } = await running({ withinMs: WITHIN_MS }, { commands: { hang: forever, flaky } });
    const hanging = shop.tryCommand("a", "hang", {}, { timeoutMs: 3_600_000 });
    for (let round = 0; round < 20; round++) {
      await world.run(5_000);
      await world.settle(shop.tryCommand("a", "flaky"));
    }
    expect(decisions).toEqual([]);
    await world.until(() => only(decisions, "killed").length === 1);
    expect(await world.settle(hanging, 1_000)).toMatchObject({ status: "unknown" });
  });

  describe.each(["time out", "are cancelled"])("if callers' calls %s", (how) => {
    async function killsUnderLoad(handlerMs: number, honoursSignal = false) {
      const work = (_: unknown, { signal }: { signal: AbortSignal }): Promise<void> =>
        new Promise((resolve, reject) => {
          world.clock.setTimeout(resolve, handlerMs);
          if (honoursSignal) signal.addEventListener("abort", () => reject(new Error("aborted")));
        });
      const { world, shop, decisions } = await running({ withinMs: WITHIN_MS }, { commands: { work } });
      for (let second = 0; second < 18; second++) {
        const caller = new AbortController();
        world.clock.setTimeout(() => caller.abort(), 3_000);
        void shop.tryCommand("a", "work", {}, how === "time out" ? { timeoutMs: 3_000 } : { signal: caller.signal });
        await world.run(1_000);
      }
      return only(decisions, "killed");
    }

    test.each([false, true])("a child whose handlers hang is killed (until their abort: %s)", async (honoursSignal) => {
      const kills = await killsUnderLoad(3_600_000, honoursSignal);
      expect(kills).toMatchObject([{ reason: expect.stringMatching(/^no progress/) }]);
    });

    test("a child whose handlers end late is not", async () => {
      expect(await killsUnderLoad(4_000)).toEqual([]);
    });
  });

  describe.each([{}, { host: {} }])("if calls have gaps: %o", (place) => {
    test.each([
      { ends: "timeout", obeys: false, callMs: 2_000, gapMs: 8_000, kills: 1 },
      { ends: "timeout", obeys: true, callMs: 2_000, gapMs: 8_000, kills: 1 },
      { ends: "timeout", obeys: true, callMs: 200, gapMs: 1_800, kills: 1 },
      { ends: "timeout", obeys: false, callMs: 2_000, gapMs: 8_000, progresses: true, kills: 0 },
      { ends: "cancel", obeys: false, callMs: 2_000, gapMs: 8_000, kills: 1 },
      { ends: "cancel", obeys: true, callMs: 2_000, gapMs: 8_000, kills: 0 },
      { ends: "cancel", obeys: true, callMs: 2_000, gapMs: 0, kills: 0 },
    ])("only a hung child is killed: %o", async ({ ends, obeys, callMs, gapMs, progresses, kills }) => {
      const work = (_: unknown, { signal }: { signal: AbortSignal }): Promise<void> =>
        new Promise((_resolve, reject) => {
          if (obeys) signal.addEventListener("abort", () => reject(new Error("aborted")));
        });
      const { world, shop, of, decisions } = await running({ withinMs: WITHIN_MS }, { ...place, commands: { work } });
      for (let pendingMs = 0; pendingMs < 1.8 * WITHIN_MS; pendingMs += callMs) {
        const caller = new AbortController();
        void shop.tryCommand("a", "work", {}, ends === "timeout" ? { timeoutMs: callMs } : { signal: caller.signal });
        await world.run(callMs);
        caller.abort();
        if (progresses === true) of("a").latest.progress();
        await world.run(gapMs);
      }
      expect(only(decisions, "killed")).toHaveLength(kills);
    });
  });

  test("node.progress() counts", async () => {
    const { world, shop, of, decisions } = await running({ withinMs: WITHIN_MS }, { commands: { hang: forever } });
    void shop.tryCommand("a", "hang", {}, { timeoutMs: 3_600_000 });
    for (let round = 0; round < 20; round++) {
      await world.run(5_000);
      of("a").latest.progress();
    }
    expect(decisions).toEqual([]);
    await world.until(() => only(decisions, "killed").length === 1);
  });
});

describe("required while idle, too", () => {
  test("a child that is too blocked to report is killed before it is declared dead", async () => {
    const { world, of, decisions } = await running({ withinMs: 5_000, whileIdle: true }, { host: {} });
    of("a").process.stop();
    await world.until(() => only(decisions, "killed").length === 1);
    expect(only(decisions, "killed")[0]?.reason).toMatch(/^no progress/);
  });

  test("a child that does not say so is started again, one that does is not", async () => {
    const { world, shop, of, decisions } = await running({ withinMs: WITHIN_MS, whileIdle: true });
    for (let round = 0; round < 10; round++) {
      await world.run(5_000);
      of("a").latest.progress();
    }
    expect(decisions).toEqual([]);
    await world.until(() => only(decisions, "killed").length === 1);
    expect(only(decisions, "killed")[0]?.id).toBe("a");
    await world.until(() => of("a").nodes.length === 2 && shop.state === "SYNCHRONIZED");
    expect(of("b").attempts).toBe(1);
  });
});

describe("nobody is condemned for", () => {
  test("progress that comes in time, but after their last report", async () => {
    const { world, of, decisions } = await running({ withinMs: 4_000, whileIdle: true });
    for (let atMs = 0; atMs < 120_000; atMs += 250) {
      if (atMs % 3_500 === 0) of("a").latest.progress();
      of("a").latest.report({ atMs });
      await world.run(250);
      expect(decisions).toEqual([]);
    }
  });

  test.each([{}, { host: {} }])("answers so frequent that they replace all heartbeats: %o", async (place) => {
    const work = (): Promise<void> => new Promise((resolve) => void world.clock.setTimeout(resolve, 3_000));
    const { world, shop, decisions } = await running({ withinMs: WITHIN_MS }, { ...place, commands: { work } });
    void shop.tryCommand("a", "work");
    await world.run(2_500);
    for (let call = 0; call < 150; call++) {
      void shop.tryCommand("a", "work");
      await world.run(200);
    }
    expect(decisions).toEqual([]);
  });

  test.each([false, true])("their parent's stall, while they went on (messages first: %s)", async (messagesFirst) => {
    const { world, shop, of, decisions } = await running({ withinMs: WITHIN_MS, whileIdle: true }, { host: {} });
    const work = async (ms: number): Promise<void> => {
      for (let passedMs = 0; passedMs < ms; passedMs += 2_000) {
        of("a").latest.progress();
        await world.run(2_000);
      }
    };
    for (const stallMs of [4_000, 12_000, 30_000]) {
      await work(6_000);
      world.processOf(shop).stop();
      await work(stallMs);
      world.processOf(shop).continue({ messagesFirst });
      await work(10_000);
    }
    expect(decisions).toEqual([]);
    expect(shop.state).toBe("SYNCHRONIZED");
    await world.until(() => only(decisions, "killed").length === 1);
  });

  test("time without a connection", async () => {
    const { world, shop, decisions } = await running({ withinMs: WITHIN_MS, whileIdle: true });
    world.processOf(shop).disconnect();
    await world.run(60_000);
    expect(decisions).toEqual([]);
    world.processOf(shop).reconnect();
    await world.run(WITHIN_MS - 1_000);
    expect(decisions).toEqual([]);
    await world.until(() => only(decisions, "killed").length === 1);
  });

  test("a pause of the child that is no death", async () => {
    const { world, shop, of, decisions } = await running({ withinMs: WITHIN_MS, whileIdle: true }, { host: {} });
    of("a").latest.progress();
    await world.run(3_000);
    of("a").process.stop();
    await world.run(6_000);
    expect(shop.child("a")?.link).toBe("suspect");
    of("a").process.continue();
    of("a").latest.progress();
    await world.run(5_000);
    expect(decisions).toEqual([]);
  });
});
