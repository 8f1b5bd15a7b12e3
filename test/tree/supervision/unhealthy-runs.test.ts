/** Runs that never pass their health check reach the restart limit, even if each outlasts the period. */
import { expect, onTestFinished, test } from "vitest";
import { createNode, executable, memoryTransport, type SupervisionOptions } from "../../../src/index.js";
import { SimulatedClock } from "../../../src/testing/index.js";

const RUNS_MAX = 9;
/** Puts more than the default period between two runs. */
const backoff = { baseMs: 40_000, maxMs: 40_000 };

test.each<[string, SupervisionOptions, number[], string[]]>([
  ["escalates at its fourth run", {}, [], ["escalated 4"]],
  ["is counted from 0 after a pass", {}, [3], ["escalated 7"]],
  ["is bound by a lower intensity", { intensity: 1 }, [], ["escalated 2"]],
  ["is counted from 0 after a cooldown", { cooldownMs: 1_000 }, [], ["cooling 4", "cooling 8"]],
  ["keeps restarting with an explicit period", { periodMs: 30_000 }, [], []],
])("an unhealthy program %s", async (_, supervision, passingRuns, expected) => {
  const clock = new SimulatedClock();
  const passes = new Set(passingRuns);
  const limits: string[] = [];
  let run = 0;
  const healthCheck = { check: () => passes.delete(run), intervalMs: 20, failuresMax: 1 };
  const shop = createNode({
    path: "shop",
    transport: memoryTransport(),
    clock,
    logger: "silent",
    onFailed: "end",
    initTimeoutMs: 3_600_000,
    children: [{ id: "web", start: executable("sleep", ["100"], { healthCheck }) }],
    supervision: { ...supervision, backoff },
  });
  shop.on("supervision.decided", ({ decision, generation }) => {
    run = generation;
    if (decision === "escalated" || decision === "cooling") limits.push(`${decision} ${generation}`);
  });
  // The program lives in real time, so virtual time passes only between its runs.
  const isWaiting = (): boolean => /restarting|cooling|stopped/.test(shop.whichChildren()[0]?.state ?? "stopped");
  let hasEnded = false;
  void shop.ended.then(() => (hasEnded = true));
  const runUntil = async (isDone: () => boolean): Promise<void> => {
    while (!isDone()) await clock.advance(isWaiting() ? 100 : 0);
  };
  onTestFinished(async () => void (await Promise.all([shop.stop(), runUntil(() => hasEnded)])));
  await Promise.all([shop.start(), runUntil(() => hasEnded || run === RUNS_MAX)]);
  expect(limits).toEqual(expected);
});
