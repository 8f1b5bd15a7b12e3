/** Any requests in any order: the machine keeps its promises, comes to an end, and leaves nothing behind. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { bytesOfData } from "../../../machines/state/plain-data.js";
import { type Demand, findDeadlocks } from "../../../machines/workstreams/holdings.js";
import { CONVERGENCE_TYPES } from "../../../machines/workstreams/requests.js";
import { hasResult } from "../../../machines/workstreams/workstream.js";
import { sized } from "../../support/sample.js";
import { same } from "../log-host.js";
import { GroupHost } from "./kit.js";

const IDS = ["a", "b", "c", "d"];
const RUNS = { numRuns: Number(process.env["FUZZ_RUNS"] ?? sized({ sample: 5, whole: 150 })) };

/** `die` is from 0 to 11. */
const ACTS: Readonly<Record<string, (host: GroupHost, id: string, die: number) => unknown>> = {
  begin: (host) => IDS.map((id) => host.begin(id)),
  finish: (host, id, die) => die < 4 && host.finish(id),
  fail: (host, id, die) => die < 6 && host.fail(id, { isFinal: die === 0 }),
  leave: (host, id) => host.leave(id),
  pause: (host, id) => host.pause(id),
  pass: (host, _, die) => host.pass(die * 15),
  beat: (host, id, die) => host.act(id, "attempt.beat", { hasProgressed: die < 6 }),
  request: (host, id, die) =>
    host.act(id, "attempt.demand", {
      id: host.facts.token(),
      wanted: { amounts: { seats: 1 + (die % 3) }, atLeast: die < 4 ? { seats: 1 } : {} },
    }),
  lock: (host, id, die) =>
    host.act(id, "attempt.demand", {
      id: host.facts.token(),
      wanted: { file: `/${die % 2}`, mode: die < 6 ? "read" : "write" },
    }),
  release: (host, id) => demandsOf(host).map((demand) => host.act(id, "attempt.release", { id: demand.id })),
  send: (host, id, die) => host.act(id, "attempt.send", { to: IDS[die % 5] ?? null, body: 1, isDurable: die < 6 }),
  receive: (host, id, die) => host.act(id, "attempt.receive", { read: die * 5, isWaiting: die % 3 > 0 }),
  merge: (host, _, die) => host.doChores(({ kind }) => kind !== "run", die === 0 ? "disk full" : null),
  endTask: (host, id, die) =>
    die < 3 && host.doChores((chore) => chore.kind === "run" && chore.stream === id, die === 0 ? "dead" : null),
  cancel: (host, id, die) => id === "a" && die === 5 && host.cancel(),
};

function demandsOf(host: GroupHost): readonly Demand[] {
  return Array.from(host.tables.entries("demands"), ([, demand]) => demand as Demand);
}

function check(host: GroupHost): void {
  const { streams, convergence } = host.status;
  const held = demandsOf(host).filter(({ granted }) => granted !== null);
  const rivals = (one: Demand) =>
    held.filter(({ token, shares }) => token !== one.token && shares[0]?.key === one.shares[0]?.key);
  const converged = streams.filter(({ state }) => state === "converged").length;
  const broken = {
    overshot: held.reduce((sum, { granted }) => sum + (granted?.amounts["seats"] ?? 0), 0) > 3,
    twoWriters: held.some((one) => one.shares[0]?.mode === "write" && rivals(one).length > 0),
    waitsForNobody: held.length === 0 && demandsOf(host).length > 0,
    halfBarrier: convergence === "barrier" && converged % IDS.length !== 0,
    early: streams[3]?.worker !== null && !streams.slice(0, 1).every(hasResult),
    unexplained: streams.some(({ explanation }) => explanation === ""),
  };
  same(
    Object.entries(broken).filter(([, is]) => is),
    [],
  );
}

it("keeps its promises, ends, and forgets everything", () => {
  const options = fc.record({
    convergence: fc.constantFrom(...CONVERGENCE_TYPES),
    target: fc.constantFrom(null, "/t"),
    retriesMax: fc.nat(3),
    requireProgress: fc.boolean(),
  });
  const acts = fc.array(fc.tuple(fc.constantFrom("begin", ...Object.keys(ACTS)), fc.constantFrom(...IDS), fc.nat(11)), {
    maxLength: 120,
    size: "max",
  });
  const streams = IDS.map((id) => ({ id, dependencies: id === "d" ? ["a"] : [] }));
  const property = fc.property(options, acts, (given, steps) => {
    const host = new GroupHost({
      ...given,
      streams,
      resources: { seats: 3 },
      timeoutMs: 200,
      graceMs: 100,
      checkpointIntervalMs: 50,
    });
    for (const [act, id, die] of steps) {
      ACTS[act]?.(host, id, die);
      check(host);
    }
    for (const id of IDS.flatMap(() => IDS)) {
      host.begin(id);
      host.finish(id);
      host.doChores(({ kind }) => kind !== "run");
    }
    expect(host.status.state).not.toBe("running");
    host.pass(host.status.keptFiles === undefined ? 3_600_000 : 604_800_000);
    host.doChores(() => true);
    expect([host.tables.names, host.alarms]).toEqual([["workers"], []]);
  });
  fc.assert(property, RUNS);
});

it("finds a deadlock exactly if there is no order in which all can finish", () => {
  const amount = fc.record({ name: fc.constantFrom("x", "y"), amount: fc.integer({ min: 1, max: 3 }) });
  const property = fc.property(
    fc.array(fc.record({ holds: amount, wants: amount }), { maxLength: 5 }),
    fc.nat(2),
    (all, spare) => {
      const held = (some: typeof all, name: string) =>
        some.reduce((sum, { holds }) => sum + (holds.name === name ? holds.amount : 0), 0);
      const capacity = (name: string) => Math.max(3, held(all, name) + spare);
      const canFinish = (rest: typeof all): boolean =>
        rest.length === 0 ||
        rest.some(
          ({ wants }, at) =>
            wants.amount <= capacity(wants.name) - held(rest, wants.name) && canFinish(rest.toSpliced(at, 1)),
        );
      const demands = all.flatMap(({ holds, wants }, token) =>
        [holds, wants].map(({ name, amount: least }, id) => ({
          token,
          id,
          sinceMs: 0,
          shares: [{ key: name, name, capacity: capacity(name), wanted: least, least, mode: null }],
          granted: id === 0 ? { amounts: { [name]: least }, token } : null,
        })),
      );
      const victims = new Set(findDeadlocks(demands).map(([{ token }]) => token));
      expect([victims.size === 0, canFinish(all.filter((_, token) => !victims.has(token)))]).toEqual([
        canFinish(all),
        true,
      ]);
    },
  );
  fc.assert(property, RUNS);
});

it("lets no reader pass a writer that waits", () => {
  const host = new GroupHost({ streams: IDS.map((id) => ({ id })) });
  const lock = (id: string, mode: "read" | "write") =>
    host.begin(id) && host.act(id, "attempt.demand", { id: 1, wanted: { file: "/x", mode } }) !== null;
  expect([lock("a", "read"), lock("b", "write"), lock("c", "read")]).toEqual([true, false, false]);
  host.finish("a");
  expect([host.told("b"), host.told("c")]).toMatchObject([[{ type: "attempt.granted" }], []]);
});

// The end of a worker with all its chores and attempts was one decision: too large for a record, it never counted.
it("spreads what happens to many streams at once over several decisions", () => {
  const streams = Array.from({ length: 256 }, (_, place) => ({ id: `stream-${place}` }));
  const host = new GroupHost({ streams });
  const states = () => {
    expect(bytesOfData(host.changes)).toBeLessThan(100_000);
    host.pass(0);
    return [...new Set(host.status.streams.map(({ state }) => state))];
  };
  expect(states()).toEqual(["queued"]);
  for (const { task } of host.status.streams) {
    host.say("clerk", "stream.begin", {
      task: task ?? "",
      token: host.facts.token(),
      supply: { name: "m", amounts: {} },
    });
  }
  host.say("boss", "group.send", { group: host.group, to: null, body: 1, isDurable: true });
  host.say("heir", "worker.attend", { types: ["any"] });
  host.leave("clerk");
  expect([states(), host.told("heir").length]).toEqual([["queued"], 256]);
  host.cancel();
  expect([states(), host.status.state, host.tables.size("messages")]).toEqual([["cancelled"], "cancelled", 0]);
});

it("watches all the readers that a writer waits for, over several decisions", () => {
  const streams = Array.from({ length: 256 }, (_, place) => ({ id: `stream-${place}` }));
  const host = new GroupHost({ streams });
  const watched = () => host.alarms.filter((key) => key.startsWith("stuck")).length;
  host.pass(0);
  for (const { id } of streams) {
    host.begin(id);
    host.act(id, "attempt.demand", { id: 1, wanted: { file: "/x", mode: id === "stream-255" ? "write" : "read" } });
  }
  expect(watched()).toBeLessThan(255);
  host.pass(0);
  expect(watched()).toBe(255);
});
