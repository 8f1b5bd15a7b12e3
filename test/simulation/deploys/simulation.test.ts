import { expect, test } from "vitest";
import { sized } from "../../support/sample.js";
import { CURRENT, loadBuild } from "../releases/builds.js";
import { simulateDeploy } from "./deploy-run.js";
import { type Flow, type Place, type Program, programOf } from "./program.js";

const [{ api: current }, { api: previous }] = await Promise.all([loadBuild(CURRENT), loadBuild("d29c8da2")]);
const SEEDS = sized({ sample: [1, 12, 19, 59], whole: Array.from({ length: 100 }, (_, index) => index + 1) });

test.each(SEEDS)("the deploy of seed %i does no harm", async (seed) => {
  const { broken, calls } = await simulateDeploy(current, seed);
  expect(broken[0]?.what, `npm run simulate -- --deploys --seed ${seed}`).toBeUndefined();
  expect(calls).toBeGreaterThan(20);
});

test("a stop waits for the own call of a child process that has no machine", async () => {
  expect((await simulateDeploy(current, 535, programOf(535, { hasStreams: false }))).broken).toEqual([]);
});

test("a call that a stopping node only rejects does not let its successor start early", async () => {
  expect((await simulateDeploy(current, 117, programOf(117, { hasStreams: false }))).broken).toEqual([]);
});

const place = (path: string, kind: Place["kind"], cleanupMs = 0): Place => ({
  path,
  kind,
  hasMachine: true,
  cleanupMs,
});

function flow(kind: Flow["kind"], from: string, to: string, onward: string | null = null): Flow {
  return { kind, from, to, onward, everyMs: 20, workMs: 300 };
}

/** The root `shop` and these places. One process is replaced. */
function shopWith(
  places: Place[],
  flows: Flow[],
  { replaced = "shop", startsFirst = false, hasHosting = false } = {},
): Program {
  const all = [place("shop", "root", 200), ...places];
  const deploy = [
    { place: all.find(({ path }) => path === replaced) as Place, afterMs: 170, startsFirst, gapMs: 2_000 },
  ];
  return { hasHosting, places: all, flows, deploy };
}

const A = { replaced: "shop.a" };
const FAULTS = [
  {
    what: "the last events of a child in the thread",
    rule: "events-arrive",
    program: shopWith([place("shop.a", "thread")], [flow("event", "shop.a", "shop")]),
  },
  {
    what: "the last events of a child in its own process",
    rule: "events-arrive",
    program: shopWith([place("shop.a", "process")], [flow("event", "shop.a", "shop")]),
  },
  {
    what: "the events for a joined node",
    rule: "events-arrive",
    program: shopWith([place("shop.a", "joined")], [flow("event", "shop", "shop.a")], A),
  },
  {
    what: "the events for a joined node whose parent is replaced",
    rule: "events-arrive",
    program: shopWith(
      [place("shop.a", "joined"), place("shop.b", "joined")],
      [flow("event", "shop.a", "shop.b"), flow("event", "shop.b", "shop.a")],
    ),
  },
  {
    what: "an ask in progress",
    rule: "requests-are-answered",
    program: shopWith([place("shop.a", "declared")], [flow("ask", "shop", "shop.a")], A),
  },
  {
    what: "the calls for a declared node",
    rule: "requests-are-answered",
    program: shopWith([place("shop.a", "declared")], [flow("call", "client", "shop.a")], A),
  },
  {
    what: "the calls through a root",
    rule: "requests-are-answered",
    program: shopWith(
      [place("shop.a", "joined"), place("shop.b", "declared")],
      [flow("call", "shop.a", "shop.b", "shop")],
    ),
  },
  {
    what: "the order of a lock's holders",
    rule: "work-runs-alone",
    program: shopWith(
      [place("shop.a", "declared"), place("shop.b", "declared")],
      [flow("lock", "shop.a", "shop"), flow("lock", "shop.b", "shop")],
      { ...A, hasHosting: true },
    ),
  },
  {
    what: "the order of a machine's promises when its successor starts first",
    rule: "work-runs-alone",
    program: shopWith([place("shop.a", "declared", 500)], [], { ...A, startsFirst: true }),
  },
  {
    what: "the quiet log of a root whose successor starts first",
    rule: "log-is-quiet",
    program: shopWith([place("shop.a", "declared")], [flow("call", "client", "shop.a")], { startsFirst: true }),
  },
  {
    what: "the quiet log of a pool whose only member is replaced",
    rule: "log-is-quiet",
    program: shopWith([place("shop.p", "pool"), place("shop.p.member1", "member")], [], { replaced: "shop.p.member1" }),
  },
];

test.for(FAULTS)("a deploy keeps $what, which 0.13.0 did not", async ({ rule, program }) => {
  expect((await simulateDeploy(current, 1, program)).broken).toEqual([]);
  const { broken } = await simulateDeploy(previous, 1, program);
  expect(broken.filter(({ what }) => what.startsWith(rule))).toHaveLength(1);
});
