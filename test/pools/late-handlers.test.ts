/** A handler that outlives its call keeps its slot: at its node, in a pool, and on a direct route. */
import { describe, expect, it } from "vitest";
import { type CommandOptions, poolAt } from "../../src/index.js";
import { DirectStage } from "./direct/kit.js";
import { logbook } from "../tree/node/kit.js";
import { Stage } from "./kit.js";

const HOUR = 3_600_000;

/** Options with which a caller gives up after 100 ms. */
const GIVING_UP: Readonly<Record<string, (stage: Stage) => CommandOptions>> = {
  "times out": () => ({ timeoutMs: 100 }),
  "is cancelled": ({ clock }) => {
    const controller = new AbortController();
    clock.setTimeout(() => controller.abort(), 100);
    return { timeoutMs: 2_000, signal: controller.signal };
  },
};

async function pendingAt(stage: Stage): Promise<number[]> {
  const { members } = await stage.settle(poolAt(stage.shop, "shop.orders").status());
  return members.map(({ pending }) => pending);
}

describe.each(Object.entries(GIVING_UP))("a call that %s", (_, impatience) => {
  /** Starts a handler that takes `ms`, and returns when its caller has given up. */
  async function giveUp(stage: Stage, ms: number): Promise<void> {
    stage.work(ms, impatience(stage)).catch(() => {});
    await stage.run(200);
  }

  it.each([
    ["its node", {}, { concurrency: 1 }],
    ["its pool", { callsPerMemberMax: 1 }, {}],
  ])("keeps its slot at %s until its handler ends", async (_place, options, member) => {
    const stage = new Stage(options);
    await stage.join("a", member);
    await giveUp(stage, 3_000);
    const next = stage.work();
    await stage.run(2_700);
    expect(stage.runs).toEqual(["a"]);
    expect(await stage.settle(next, 200)).toBe("a");
    expect(await pendingAt(stage)).toEqual([0]);
  });

  it("is abandoned after its grace period, which leaves its node live", async () => {
    const stage = new Stage({ callsPerMemberMax: 1 });
    const { lines, logger } = logbook();
    const member = await stage.join("a", { concurrency: 1, abandonedHandlersMax: 1, logger });
    for (const count of [1, 2]) {
      await giveUp(stage, HOUR);
      const next = stage.work();
      await stage.run(4_800);
      expect(stage.runs).toHaveLength(2 * count - 1);
      expect(await stage.settle(next, 200)).toBe("a");
    }
    const abandoned = { kind: "call", name: "work", abandoned: 0 };
    expect(lines.filter(({ event }) => event === "handler.abandoned")).toMatchObject([abandoned, abandoned]);
    expect(member.health.live).toBe(true);
  });

  it("keeps later calls away from its member on a direct route", async () => {
    const stage = new DirectStage();
    const { gateway } = await stage.open(["a", "b"]);
    stage.call(gateway, 3_000, impatience(stage)).catch(() => {});
    await stage.run(200);
    const [busy] = stage.runs;
    expect(await stage.calls(gateway, 4)).not.toContain(busy);
    await stage.run(3_000);
    expect(await stage.calls(gateway, 4)).toContain(busy);
    expect(new Set(stage.routes)).toEqual(new Set(["direct"]));
  });
});

it("gives no call to a member that is too busy to answer at the deadline", async () => {
  const stage = new Stage({ callsPerMemberMax: 1 });
  const member = await stage.join("a");
  void stage.work(HOUR, { timeoutMs: 100 });
  await stage.run(10);
  stage.processOf(member).stop();
  await stage.run(200);
  expect(await pendingAt(stage)).toEqual([1]);
});

it("frees the slot at once if the handler heeds its signal", async () => {
  const stage = new Stage({ callsPerMemberMax: 1 });
  const work = (ms: number, { signal }: { readonly signal: AbortSignal }): unknown =>
    ms === 0 ? "a" : new Promise((_, reject) => signal.addEventListener("abort", reject));
  await stage.join("a", { concurrency: 1, commands: { work } });
  const calls = Promise.all([stage.work(HOUR, { timeoutMs: 100 }), stage.work()]);
  expect(await stage.settle(calls, 150)).toEqual(["timedOut DEADLINE_EXCEEDED", "a"]);
});

it("lets the next member of a pool of one serve when the last one dies with a late handler", async () => {
  const stage = new Stage({ serving: "one", callsPerMemberMax: 1 });
  const first = await stage.join("a");
  await stage.join("b");
  await stage.settle(stage.work(HOUR, { timeoutMs: 100 }));
  stage.kill(first);
  expect(await stage.settle(stage.work(0, { timeoutMs: 60_000 }))).toBe("b");
});
