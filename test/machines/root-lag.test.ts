/** When a lagging root resigns, among three replicas in virtual time. */
import { expect, it } from "vitest";
import { RootLag } from "../../machines/log/root-lag.js";
import { seededRandom } from "../../src/testing/index.js";

type Load = (replica: number, second: number, isRoot: boolean) => number;

/** Replica 0 is the first root. Returns each change of the root. */
function changesUnder(load: Load, seconds = 300): (readonly [second: number, root: number])[] {
  const replicas = [0, 1, 2].map(() => new RootLag(2_000, 0));
  const changes: (readonly [number, number])[] = [];
  let root = 0;
  for (let nowMs = 250; nowMs <= seconds * 1_000; nowMs += 250) {
    for (const [at, lag] of replicas.entries()) lag.sample(load(at, nowMs / 1_000, at === root), at === root, nowMs);
    const own = replicas[root];
    if (own?.isLagging !== true) continue;
    const successor = own.successorAmong(new Map(replicas.map((lag, at) => [String(at), lag.report(nowMs)])));
    if (successor === null) continue;
    own.resigned(nowMs);
    root = Number(successor);
    changes.push([nowMs / 1_000, root]);
  }
  return changes;
}

it("resigns to the fastest standby after five periods", () => {
  expect(changesUnder((replica) => [300, 20, 2][replica] ?? 0)).toEqual([[10, 2]]);
});

it.each<[string, Load]>([
  ["a small lag", (replica) => (replica === 0 ? 30 : 0)],
  ["short bursts", (replica, second) => (replica === 0 && second % 20 < 4 ? 2_000 : 0)],
  ["standbys that are only a little faster", (replica) => (replica === 0 ? 300 : 100)],
  ["bursts on all replicas at once", (_, second) => (second % 90 > 60 ? 300 : 0)],
])("keeps the root under %s", (_, load) => {
  expect(changesUnder(load)).toEqual([]);
});

it.each([60, 100, 600])("keeps the root for five minutes of random lags up to %i ms on all replicas", (maxMs) => {
  const random = seededRandom(maxMs);
  for (let run = 0; run < 10; run++) expect(changesUnder(() => random() * maxMs)).toEqual([]);
});

it.each<[string, Load]>([
  ["always", (_, __, isRoot) => (isRoot ? 300 : 0)],
  ["in bursts", (_, second, isRoot) => (isRoot && second % 240 < 30 ? 300 : 0)],
  ["on top of a load", (_, __, isRoot) => (isRoot ? 300 : 60)],
])("moves the root once in an hour if the role lags %s", (_, load) => {
  expect(changesUnder(load, 3_600)).toHaveLength(1);
});

it("moves the root again if the first root's lag was its own", () => {
  expect(changesUnder((replica, second) => (replica === 0 || (replica === 1 && second > 40) ? 300 : 0))).toEqual([
    [10, 1],
    [48, 2],
  ]);
});

it("forgets the lag of the role after a long calm", () => {
  expect(changesUnder((_, second, isRoot) => (isRoot && second % 900 < 30 ? 300 : 0), 1_000)).toHaveLength(2);
});
