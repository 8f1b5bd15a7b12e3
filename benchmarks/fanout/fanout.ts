/**
 * A parent calls all of its children, round after round: how many answers it gets in a second, and what an answer costs in
 * CPU time and messages. Beside real nodes two floors: the same messages between bare nodes, and between plain listeners.
 *
 * Each measurement starts a tree and ends it, because the heartbeats of a wide tree that waits would slow the others down.
 */
import type { Bench, BenchOptions, Length, Measure, Reading, Subject } from "../harness/bench.js";
import { median } from "../harness/rows.js";
import { sum } from "../harness/statistics.js";
import { readable } from "../harness/table.js";
import type { Asked } from "./fanout-drive.js";
import { type Rounds, type Usage, WideTree } from "./wide-tree.js";

const TRANSPORTS = ["in one process", "over NATS"] as const;
const MODES = ["call to all", "call to a list"] as const;

interface Variant {
  readonly asked: Asked;
  readonly transport: (typeof TRANSPORTS)[number];
  readonly mode: (typeof MODES)[number];
}

interface Plan {
  readonly asked: readonly Asked[];
  readonly modes: readonly Variant["mode"][];
  readonly widths: readonly number[];
  /** A narrow tree is timed for more than `ROUNDS_MIN` rounds, until it has given so many answers. */
  readonly answersMin: number;
  readonly warmUpMs: number;
}

const ROUNDS_MIN = 20;
/** Trees that are bound by their children, and not by one round trip. */
const WIDE = [1_000, 10_000];
const RATE = "answers a second";

const PLANS: Readonly<Record<Length, Plan>> = {
  smoke: { asked: ["nodes", "bare nodes"], modes: MODES, widths: [10], answersMin: 1, warmUpMs: 0 },
  short: { asked: ["nodes", "bare nodes"], modes: ["call to all"], widths: WIDE, answersMin: 50_000, warmUpMs: 2_000 },
  long: {
    asked: ["nodes", "bare nodes", "plain listeners"],
    modes: MODES,
    widths: [10, 100, ...WIDE],
    answersMin: 50_000,
    warmUpMs: 2_000,
  },
};

export const fanout: Bench = {
  name: "fanout",
  question: "What does a call to all children cost for each answer?",
  runs: 3,
  warmUps: 0,
  long: { runs: 5 },
  baseline: null,
  comparedWith: comparedWithBareNodes(),
  goals: {
    [`nodes over NATS, call to all, ${caseOf(10_000, RATE)}`]: {
      is: ">=",
      limit: 0.5,
      against: "bare nodes over NATS, call to all",
    },
  },
  notes: [
    "A round is one call to all children, until the last answer. Each measurement starts its own processes and server, warms up for two seconds, and times at least twenty rounds. No other tree runs meanwhile.",
    "Each child answers with a message of its own, so an answer takes at least one message. Messages are counted at the NATS server, and include acknowledgements, repetitions and the tree's own heartbeats. A broadcast counts once.",
    "A call to all is one broadcast. A call to a list of children takes a message for each, as does a call to all while a process that was replaced may hear it. A long run measures that too.",
    "Bare nodes are the floor: the same messages through the same transport and codec between as little as can keep a fan-out's promises (fanout-bare.ts). Each side of a link is one object, which orders what it gets, over NATS keeps and repeats what is not acknowledged, runs a command once for its id as long as it keeps the outcome, bounds calls by credit, and notes when they are due. There are no states, heartbeats, recovery, relays, cancelling or errors, and nothing is validated. What they cost more with each width is what the processor's caches do not hold.",
    "Plain listeners do even less: each input is decoded and each result encoded, and nothing is looked up, ordered, remembered or timed.",
  ],
  stage,
};

/** Those that are compared follow each other. */
function variantsOf(plan: Pick<Plan, "asked" | "modes">): readonly Variant[] {
  return TRANSPORTS.flatMap((transport) =>
    plan.modes.flatMap((mode) => plan.asked.map((asked) => ({ asked, transport, mode }))),
  );
}

function labelOf({ asked, transport, mode }: Variant): string {
  return `${asked} ${transport}, ${mode}`;
}

function caseOf(width: number, reading: string): string {
  return `${readable(width)} children, ${reading}`;
}

function comparedWithBareNodes(): Readonly<Record<string, string>> {
  const variants = variantsOf({ asked: ["nodes"], modes: MODES });
  return Object.fromEntries(variants.map((each) => [labelOf(each), labelOf({ ...each, asked: "bare nodes" })]));
}

async function stage({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  const plan = { ...PLANS[length], answersMin: operations ?? PLANS[length].answersMin };
  const toSubject = (variant: Variant): Subject => ({
    variant: labelOf(variant),
    measure: () => measureWidths(variant, plan),
  });
  await measure(variantsOf(plan).map(toSubject));
}

async function measureWidths(variant: Variant, plan: Plan): Promise<readonly Reading[]> {
  const readings: Reading[] = [];
  for (const width of plan.widths) {
    const taken = await measureTree(variant, width, plan);
    readings.push(...taken.map((reading) => ({ ...reading, case: caseOf(width, reading.case) })));
  }
  return readings;
}

async function measureTree(
  { asked, transport, mode }: Variant,
  width: number,
  plan: Plan,
): Promise<readonly Reading[]> {
  const isOverNats = transport === "over NATS";
  const count = Math.max(ROUNDS_MIN, Math.ceil(plan.answersMin / width));
  const rounds = { count, isBroadcast: mode === "call to all" };
  await using tree = await WideTree.start({ asked, width }, isOverNats);
  await warmUp(tree, rounds, plan.warmUpMs);
  const [durationsMs, usage] = await tree.usageDuring(() => tree.timeRounds(rounds));
  const answers = count * width;
  const cpuMicros = usage.parentMicros + usage.childrenMicros + usage.serverMicros;
  return [
    { case: RATE, unit: "1/s", value: (answers * 1_000) / sum(durationsMs) },
    { case: "median round", unit: "ms", value: median(durationsMs) },
    { case: "slowest round", unit: "ms", value: durationsMs.reduce((one, other) => Math.max(one, other)) },
    { case: "CPU time for an answer", unit: "µs", value: cpuMicros / answers },
    ...(isOverNats ? toNatsReadings(usage, answers) : []),
  ];
}

/** Runs a tenth of the rounds at a time, at least once. */
async function warmUp(tree: WideTree, { count, isBroadcast }: Rounds, durationMs: number): Promise<void> {
  const endMs = performance.now() + durationMs;
  do await tree.timeRounds({ count: Math.ceil(count / 10), isBroadcast });
  while (performance.now() < endMs);
}

function toNatsReadings(usage: Usage, answers: number): readonly Reading[] {
  return [
    { case: "parent's CPU time for an answer", unit: "µs", value: usage.parentMicros / answers },
    { case: "children's CPU time for an answer", unit: "µs", value: usage.childrenMicros / answers },
    { case: "server's CPU time for an answer", unit: "µs", value: usage.serverMicros / answers },
    { case: "messages for an answer", unit: "", value: usage.messages / answers },
  ];
}
