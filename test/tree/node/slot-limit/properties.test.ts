/**
 * The limit that a node finds, over random workloads. An explicit `concurrency` of 256 behaves as the default of 0.7.0 did.
 * SEEDS=200 runs more of them.
 */
import { expect, test } from "vitest";
import { seededRandom } from "../../../../src/testing/index.js";
import { sized } from "../../../support/sample.js";
import { serveAll, type Tools, type Workload } from "./service.js";

const SEED_COUNT = Number(process.env["SEEDS"] ?? sized({ sample: 2, whole: 10 }));
const SEEDS = Array.from({ length: SEED_COUNT }, (_, seed) => seed + 1);

const exponential = (tools: Tools) => -Math.log(1 - tools.random());

function diceOf(seed: number) {
  const random = seededRandom(seed * 7_919);
  const between = (min: number, max: number) => min + random() * (max - min);
  const pick = <Value>(...values: Value[]) => values[Math.floor(random() * values.length)] as Value;
  const spread = pick<(tools: Tools) => number>(
    () => 1,
    (tools) => 0.8 + 0.4 * tools.random(),
    exponential,
  );
  return { between, pick, spread };
}

function troubledWorkload(seed: number): Workload & { readonly isErratic: boolean } {
  const { between, pick, spread } = diceOf(seed);
  const [rate, usual, afterwards] = [pick(10, 30, 60, 120), between(0.02, 0.8), between(0.02, 0.8)];
  const from = between(2, 10);
  const until = from + between(1, 14);
  const [slow, slowShare] = [between(1.1, 4), pick(0.5, 0.85, 1)];
  const isTroubled = (at: number) => at >= from && at < until;
  const normal = (tools: Tools, at = tools.at) => (at < until ? usual : afterwards) * spread(tools);
  const during = (trouble: Workload["handler"]) => (tools: Tools) =>
    isTroubled(tools.at) ? trouble(tools) : tools.wait(normal(tools));
  const handler = pick(
    during((tools) => tools.wait(tools.random() < slowShare ? slow * spread(tools) : usual)),
    during((tools) => tools.wait(1 + (tools.at - from) / 2)),
    during((tools) => tools.wait(until - tools.at + usual)),
    during((tools) => tools.wait(slow).then(() => Promise.reject(new Error("down")))),
    (tools) => tools.query((at) => (isTroubled(at) ? 2 * slow : 1) * normal(tools, at)),
  );
  const connections = Math.ceil(1.5 * rate * Math.max(usual, afterwards));
  return { length: 80, connections, rate: () => rate, handler, isErratic: spread === exponential };
}

function overloadedWorkload(seed: number): Workload & { readonly capacity: number } {
  const { between, pick, spread } = diceOf(seed);
  const [capacity, load, stages] = [pick(20, 50, 100), pick(1.5, 2, 5), pick(1, 1, 3)];
  const connections = Math.ceil(capacity * between(0.02, 0.2));
  const handler = async (tools: Tools) => {
    for (let stage = 0; stage < stages; stage++)
      await tools.query(() => ((connections / capacity) * spread(tools)) / stages);
  };
  const rate = (at: number) => (at < 45 ? load * capacity : capacity / 2);
  return { length: 55, connections, rate, handler, capacity };
}

test.for(SEEDS)("a workload whose calls are mostly answered loses few to the limit: seed %i", async (seed) => {
  const workload = troubledWorkload(seed);
  const without = await serveAll(workload, { concurrency: 256 });
  const limited = await serveAll(workload);
  expect(without.answers()).toBeGreaterThan(0.4 * without.counts.sent);
  // Where durations vary that widely, a limit needs longer to notice a recovery. The overload page says so.
  const allowedLoss = workload.isErratic ? 5 * workload.rate(0) : 0.02 * without.answers();
  expect(without.answers() - limited.answers()).toBeLessThanOrEqual(allowedLoss);
});

test.for(SEEDS)("handlers that share connections answer most of their capacity: seed %i", async (seed) => {
  const { capacity, ...workload } = overloadedWorkload(seed);
  const { answers } = await serveAll(workload);
  expect(answers(20, 45) / 25 / capacity).toBeGreaterThan(0.8);
  expect(answers(48, 55) / 7 / (capacity / 2)).toBeGreaterThan(0.95);
});

test.for(SEEDS)("handlers that are late at any load all run, beside quick calls: seed %i", async (seed) => {
  const { between, pick, spread } = diceOf(seed);
  const [rate, duration] = [pick(5, 20, 40), between(0.1, 3)];
  const handler = (tools: Tools) => tools.wait(1.05 + duration * spread(tools));
  const { counts } = await serveAll({ length: 30, rate: () => rate, handler, hasQuickCalls: true });
  expect([counts.started, counts.quickAnswered]).toEqual([counts.sent - counts.quick, counts.quick]);
});
