/**
 * What a supervised child costs, beside Erlang/OTP, XState's `spawn` and Effect's cluster entities. Each system and size has
 * a process of its own. Only the part `mass` opens a socket.
 */
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { Bench, BenchOptions, Goal, Measure, Reading, Subject } from "../harness/bench.js";
import { forkProgram } from "../harness/child-process.js";
import { installPeers } from "../peers/moleculer.js";
import type { EntitiesInput } from "./counter-entities-process.js";
import { idleTrees, idleVariant } from "./idle-trees.js";
import type { MassInput } from "./mass-process.js";
import { hasErlang, measureOtp } from "./otp.js";

const FEW = 10_000;
const MANY = 100_000;
/** As many machine nodes get events. */
const MACHINES = 500;
const OURS = "fractal-tree";
const SMALL_CONTEXT = "parent with a context of 600 B";
const LARGE_CONTEXT = "parent with a context of 600 kB";
const CONTEXT_ROUNDS = 1_000;
const MASS_FEW = 1_000;
const COUNTERS = 5_000;
const MACHINE_CHILD = "machine child";
const ENTITY = "Effect entity";
const TUNED_ENTITY = "tuned Effect entity";
const AHEAD_OF_EFFECT: Goal = { is: "<=", limit: 1, against: ENTITY };

export const supervision: Bench = {
  name: "supervision",
  question: "What does a child cost among 10,000 and 100,000 under one supervisor, beside Erlang/OTP and XState?",
  parts: ["children", "list", "mass", "idle", "effect"],
  runs: 1,
  warmUps: 0,
  long: { runs: 3 },
  smokeOperations: 100,
  baseline: null,
  comparedWith: { [MACHINE_CHILD]: ENTITY },
  goals: {
    [`${MACHINE_CHILD}, start`]: AHEAD_OF_EFFECT,
    [`${MACHINE_CHILD}, one-way event`]: AHEAD_OF_EFFECT,
    [`${MACHINE_CHILD}, ask`]: AHEAD_OF_EFFECT,
  },
  notes: [
    "One `one_for_one` supervisor has dynamic children in its own process. Erlang/OTP runs `gen_server`s under `simple_one_for_one`, on one scheduler that does not spin. XState's parents have 100 children each.",
    "Restarts, additions and calls run one at a time, and their figure is the median of five batches. A block is the CPU time of one event-loop iteration, with the garbage collector's threads.",
    "Times are the CPU time of the whole process, for one child or one call. The heap is what remains after a collection.",
    "A burst restarts 50 children at once. A lone restart sleeps for its backoff, and mostly pays for cold caches.",
    "In the variants `all at once`, children with machines start, crash and end together, with the default limits. Each crashed child has an event waiting. The NATS server's CPU time is left out.",
    "The variants `leaves` are idle trees without supervisors or machines. A leaf's heap includes its place at its parent, and its share of the nodes above it.",
    "Machine nodes get their events from their parent, 500 at a time: all to one of them, or one to each.",
    "XState's `spawn` restarts nothing, and its call is a synchronous `send` and `getSnapshot`.",
    "Erlang/OTP is left out unless `erl` and `erlc` are installed (`erlang-base` on Debian).",
    "In the part `effect`, 5,000 machine children or entities each keep a total. They start at once, and a start ends with the first answer. One-way events go out 500 at a time, and count until they are handled. Asks run one at a time, and every answer is checked.",
    "A machine child runs a statechart, gets copies of its events, keeps a history, and has a supervisor with restart limits. Its one-way events come from its parent's machine, and its asks from plain code.",
    "An Effect entity runs a handler, is addressed through a shard, and restarts after a defect. It has no statechart, supervision tree or restart limit. Its cluster has one runner in memory, and persists no request. By default, Effect encodes and traces each request. The tuned entity does neither.",
  ],
  stage,
};

function variantOf(system: string, children: number): string {
  return `${system}, ${children.toLocaleString("en")} children`;
}

function massSubjects(children: number): readonly Subject[] {
  const measureMass = (servers: string | null): Promise<readonly Reading[]> =>
    measureWith("mass-process.ts", { children, servers } satisfies MassInput);
  const measureOverNats = async (): Promise<readonly Reading[]> => {
    await using server = await startNatsServer();
    return await measureMass(server.url);
  };
  return [
    { variant: variantOf("all at once, listed", children), measure: () => measureMass(null) },
    { variant: variantOf("all at once, added over NATS", children), measure: measureOverNats },
  ];
}

async function counterSubjects({ operations, peers }: BenchOptions): Promise<readonly Subject[]> {
  const count = operations ?? COUNTERS;
  const ours = { variant: MACHINE_CHILD, measure: () => measureWith("counter-machines-process.ts", { count }) };
  if (!peers) return [ours];
  await installPeers();
  const measureEntities = (isTuned: boolean): Promise<readonly Reading[]> =>
    measureWith("counter-entities-process.ts", { count, isTuned } satisfies EntitiesInput);
  return [
    ours,
    { variant: ENTITY, measure: () => measureEntities(false) },
    { variant: TUNED_ENTITY, measure: () => measureEntities(true) },
  ];
}

async function stage(options: BenchOptions, measure: Measure): Promise<void> {
  const { operations, peers, part } = options;
  if (part === "effect") return await measure(await counterSubjects(options));
  const idle = idleTrees(options).map((tree): Subject => ({
    variant: idleVariant(tree.leaves),
    measure: () => measureWith("idle-process.ts", tree),
  }));
  if (part === "idle") return await measure(idle);
  const listed = operations ?? FEW;
  const list = { variant: variantOf("one list", listed), measure: () => measureIn("list-process.ts", listed) };
  if (part === "list") return await measure([list]);
  const mass = (operations === null ? [MASS_FEW, FEW] : [operations]).flatMap(massSubjects);
  if (part === "mass") return await measure(mass);
  const sizes = operations === null ? [FEW, MANY] : [operations];
  const machines = Math.min(operations ?? MACHINES, MACHINES);
  const subjectsOf = (system: string, measureAt: (children: number) => Promise<readonly Reading[]>): Subject[] =>
    sizes.map((children) => ({ variant: variantOf(system, children), measure: () => measureAt(children) }));
  const rounds = operations ?? CONTEXT_ROUNDS;
  await measure([
    ...subjectsOf(OURS, (children) => measureIn("tree-process.ts", children)),
    { variant: variantOf("machine nodes", machines), measure: () => measureIn("machine-process.ts", machines) },
    ...(part === undefined ? [list, ...mass, ...idle, ...(await counterSubjects(options))] : []),
    { variant: SMALL_CONTEXT, measure: () => measureWith("context-process.ts", { contextBytes: 600, rounds }) },
    { variant: LARGE_CONTEXT, measure: () => measureWith("context-process.ts", { contextBytes: 600_000, rounds }) },
    ...subjectsOf("XState", (children) => measureIn("xstate-process.ts", children)),
    ...(peers && hasErlang() ? subjectsOf("Erlang/OTP", measureOtp) : []),
  ]);
}

function measureIn(module: string, children: number): Promise<readonly Reading[]> {
  return measureWith(module, { children });
}

async function measureWith(module: string, input: object): Promise<readonly Reading[]> {
  // V8's memory reducer would collect the garbage of the start during the later measurements.
  const flags = ["--max-old-space-size=8192", "--no-memory-reducer"];
  await using program = forkProgram(new URL(module, import.meta.url), input, flags);
  return (await program.message()) as readonly Reading[];
}
