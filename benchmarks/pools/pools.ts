/** What a pool costs beside one child, how evenly it shares calls, and what callers notice of rolling deploys. */
import { type DeploysResult, runDeploys } from "../../test/chaos/deploys/run.js";
import { startNatsServer } from "../../test/support/nats-server.js";
import { PATIENCE_MS } from "../../test/support/patience.js";
import type { Bench, BenchOptions, Goal, Measure, Reading, Subject } from "../harness/bench.js";
import { compiledFolder, forkProgram, type Program } from "../harness/child-process.js";
import { killReadings } from "./kill.js";
import type { Question } from "./pools-process.js";
import { viewSubjects } from "./view.js";

const ONE = "one child";
const EIGHT = "8 children in turn";
const POOL = "pool of 8";
const SLOW = "pool with a slow member";
const DEPLOYS = "rolling deploys";
const KILL = "kill -9 of a member";
const TARGETS = { [ONE]: ["c0"], [EIGHT]: Array.from({ length: 8 }, (_, n) => `c${n}`), [POOL]: ["orders"] };

const LITTLE_MORE: Goal = { of: "ratio", is: "<=", limit: 1.1 };
const atMost = (limit: number): Goal => ({ of: "value", is: "<=", limit });

export const pools: Bench = {
  name: "pools",
  question: "What does a pool cost, and what do callers notice of its deploys?",
  runs: 3,
  warmUps: 1,
  long: { runs: 5 },
  smokeOperations: 64,
  baseline: ONE,
  comparedWith: { [SLOW]: POOL },
  goals: {
    [`${POOL}, NATS, 1 in flight, p50`]: LITTLE_MORE,
    [`${POOL}, NATS, 128 in flight, p50`]: LITTLE_MORE,
    [`${POOL}, busiest member above idlest`]: atMost(10),
    [`${SLOW}, calls of the other seven, p50`]: LITTLE_MORE,
    [`${KILL}, lost beyond a queue group`]: atMost(2),
    [`${DEPLOYS}, calls lost`]: atMost(0),
    [`${DEPLOYS}, calls unknown`]: atMost(0),
    [`${DEPLOYS}, calls run twice`]: atMost(0),
    [`${DEPLOYS}, p99 to that without deploys`]: atMost(2),
  },
  chart: ["NATS, 1 in flight, rate", "NATS, 128 in flight, rate"],
  notes: [
    "All nodes that answer share one process. Calls to eight of them need eight frames where calls to one share a frame: `8 children in turn` shows that cost without a pool.",
    "The slow member takes 50 ms for each call. Each deploy replaces four processes on this machine under 1,000 calls a second from a client, each of which waits 5 ms in a worker below the member.",
    "One of two members is killed under 50 calls a second, each with a key of its own. A plain NATS queue group gets the same load.",
  ],
  stage,
};

const DEPLOY_PLANS = {
  smoke: { deploys: 1, calmMs: 200, callsPerSecond: 50, patienceMs: PATIENCE_MS },
  short: { deploys: 3, calmMs: 3_000, callsPerSecond: 1_000 },
  long: { deploys: 20, calmMs: 4_000, callsPerSecond: 1_000 },
};

async function stage({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  await measureCalls(operations, measure);
  await measure(await viewSubjects(length));
  await measure([{ variant: KILL, measure: () => killReadings(length) }]);
  const plan = DEPLOY_PLANS[length];
  const result = await runDeploys({ programs: compiledFolder(), ...plan });
  const readings = [{ case: "deploys", unit: "", value: plan.deploys }, ...readingsOf(result)];
  await measure([{ variant: DEPLOYS, measure: () => Promise.resolve(readings) }]);
}

async function measureCalls(operations: number | null, measure: Measure): Promise<void> {
  await using server = await startNatsServer();
  await using _ = await begin({ servers: server.url, calls: false });
  await using nats = await begin({ servers: server.url, calls: true });
  await using memory = await begin({ servers: null, calls: true });
  const subject = (
    variant: string,
    program: Program,
    inFlight: number,
    what: Pick<Question, "name" | "targets">,
  ): Subject => {
    const load = {
      label: `${program === nats ? "NATS" : "memory"}, ${inFlight} in flight`,
      inFlight,
      isStaggered: false,
    };
    return { variant, measure: async () => (await program.ask({ ...what, load, operations })) as readonly Reading[] };
  };
  const costs = (program: Program, inFlight: number): readonly Subject[] =>
    Object.entries(TARGETS).map(([variant, targets]) => subject(variant, program, inFlight, { name: "echo", targets }));
  await measure([
    ...costs(nats, 1),
    ...costs(nats, 128),
    ...costs(memory, 1),
    subject(POOL, nats, 32, { name: "who", targets: [] }),
    subject(SLOW, nats, 32, { name: "slow", targets: [] }),
  ]);
}

async function begin(input: object): Promise<Program> {
  const program = forkProgram(new URL("pools-process.ts", import.meta.url), input);
  await program.message();
  return program;
}

function readingsOf({ calls, lost, unknown, runTwice, p99Ms }: DeploysResult): readonly Reading[] {
  return [
    { case: "calls", unit: "", value: calls },
    { case: "calls lost", unit: "", value: lost },
    { case: "calls unknown", unit: "", value: unknown },
    { case: "calls run twice", unit: "", value: runTwice },
    { case: "p99", unit: "ms", value: p99Ms.deploying },
    { case: "p99 to that without deploys", unit: "×", value: p99Ms.deploying / p99Ms.calm },
  ];
}
