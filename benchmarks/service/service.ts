/**
 * What a typical service costs at a low, steady rate, where almost nothing is batched and caches are cold.
 *
 * Two workers run a machine for each connection, and the root runs a machine for each group of connections. This build,
 * another build and a plain twin run at the same time, each with its own server, so that a busy machine slows all alike.
 *
 * The parts in `traffic.ts` send at full speed instead. Their variants take turns, so they need an idle machine.
 */
import { forkRemote } from "../app/remote.js";
import { THIS_BUILD } from "../builds/modules.js";
import { PREVIOUS_VERSION, previousBuild } from "../builds/previous.js";
import type { Bench, BenchOptions, Length, Measure, Reading, Subject } from "../harness/bench.js";
import { measureQuestions, QUESTIONS, type Style } from "./asks.js";
import { GROUP_SIZE } from "./clients.js";
import { Deployment, type Variant } from "./deployment.js";
import type { ListsChildren } from "./heap-process.js";
import { measurePhases, type Plan } from "./phases.js";
import { measureTraffic, type Traffic, TRAFFIC } from "./traffic.js";

const THIS = "this build";
const OTHER = "other build";
const PLAIN = "plain";
const TWIN: Variant = { name: PLAIN, folder: THIS_BUILD, isPlain: true };
const HEAP = "a listed child, heap";
const STYLES: readonly Style[] = ["ask", "two events"];

const SHORT: Plan = { connections: 300, settleMs: 8_000, idleMs: 20_000, sliceMs: 15_000, slices: 2, warmUpBursts: 0 };
const PLANS: Readonly<Record<Length, Plan>> = {
  smoke: { connections: 20, settleMs: 0, idleMs: 200, sliceMs: 500, slices: 1, warmUpBursts: 0 },
  short: SHORT,
  long: { ...SHORT, warmUpBursts: 25 },
};

export const service: Bench = {
  name: "service",
  question: "What does a whole service cost at a low rate over NATS?",
  parts: ["load", "heap", ...TRAFFIC.map(({ part }) => part), "asks"],
  runs: 1,
  warmUps: 0,
  long: { runs: 3 },
  baseline: PLAIN,
  goals: { [`${THIS}, whole service, CPU`]: { is: "<=", limit: 2, against: PLAIN } },
  notes: [
    `The other build is release ${PREVIOUS_VERSION}. The plain twin runs the same machines on XState and nats.js, without supervision or acknowledgements.`,
    "Connections send their groups 30 values a second at random times, and get a reply to each: that is 60 events. A missing or repeated reply fails the run.",
    "CPU time includes the NATS server's, which also counts the messages. Events and new connections are counted without the idle cost. Each new connection replaces an old one, so its figures are those of a connection that comes and goes.",
    "At this rate V8 is still compiling. --long first sends 10,000 values in bursts.",
    "The heap is measured apart, in one process on memoryTransport.",
    "In flood, large, fanout and levels, one machine sends numbered events in chunks, and waits until each receiver has confirmed a chunk. A missing, repeated or reordered event fails the run. The variants take turns, and each first sends as many events unmeasured.",
    "flood and large cross the NATS server to a child in another process, in chunks of 1,000 and 10. fanout and levels stay in one thread, in chunks of 10 and 1. The twin has no levels.",
    "In asks, machines of this build ask one receiver, in another process unless the row says otherwise. They use ask, or send an event with their path and get one back, without a timer.",
    "--operations sets the number of connections (at least 20), and --minutes the duration of the phase with events.",
  ],
  stage,
};

async function stage(options: BenchOptions, measure: Measure): Promise<void> {
  if (process.platform !== "linux") throw new Error("the benchmark service needs Linux");
  const { against, length, part, profile } = options;
  const isSmoke = length === "smoke";
  // A smoke run compares this build with itself, so it needs no history.
  const otherFolder = against ?? (isSmoke ? THIS_BUILD : previousBuild(THIS_BUILD));
  const own: Variant = { name: THIS, folder: THIS_BUILD, isPlain: false, profile };
  const other: Variant = { name: OTHER, folder: otherFolder, isPlain: false };
  const isWanted = (name: string): boolean => part === undefined || part === name;
  if (isWanted("load")) await measure([{ variant: "", measure: () => measureLoad(own, other, planOf(options)) }]);
  const children = isSmoke ? 20 : 1_250;
  if (isWanted("heap"))
    await measure(
      [own, other].map(({ name, folder }) => ({ variant: name, measure: () => measureHeap(folder, children) })),
    );
  for (const traffic of TRAFFIC.filter((each) => isWanted(each.part)))
    await measure(
      trafficSubjects(
        own,
        other,
        isSmoke ? { ...traffic, chunks: 1, receivers: Math.min(traffic.receivers, 20) } : traffic,
      ),
    );
  for (const all of isWanted("asks") ? QUESTIONS : []) {
    const questions = isSmoke ? { ...all, rounds: 2 } : all;
    await measure(STYLES.map((style) => ({ variant: style, measure: () => measureQuestions(own, style, questions) })));
  }
}

function trafficSubjects(own: Variant, other: Variant, traffic: Traffic): readonly Subject[] {
  // The twin has no tree, and so no levels.
  const rivals = traffic.depth === 1 ? [other, TWIN] : [other];
  const variants = own.profile === undefined ? [own, ...rivals] : [own];
  return variants.map((variant) => ({ variant: variant.name, measure: () => measureTraffic(variant, traffic) }));
}

function planOf({ length, operations, minutes }: BenchOptions): Plan {
  const plan = PLANS[length];
  const slices = minutes === null ? plan.slices : Math.ceil((minutes * 60_000) / plan.sliceMs);
  return { ...plan, slices, connections: Math.max(GROUP_SIZE, operations ?? plan.connections) };
}

async function measureLoad(own: Variant, other: Variant, plan: Plan): Promise<readonly Reading[]> {
  await using first = await Deployment.start(own, plan.connections);
  // A profile counts the waits for a core, so nothing else may run beside it.
  if (own.profile !== undefined) return await measurePhases(first, plan);
  await using second = await Deployment.start(other, plan.connections);
  await using twin = await Deployment.start(TWIN, plan.connections);
  const readings = await Promise.all([first, second, twin].map((each) => measurePhases(each, plan)));
  return readings.flat();
}

/** Doubles a list, because the first children also pay for compiled code. */
async function measureHeap(folder: string, children: number): Promise<readonly Reading[]> {
  await using lobby = await forkRemote<ListsChildren>(new URL("heap-process.ts", import.meta.url), { folder });
  const beforeBytes = await lobby.heapBytesWith(children);
  const afterBytes = await lobby.heapBytesWith(2 * children);
  return [{ case: HEAP, unit: "B", value: (afterBytes - beforeBytes) / children }];
}
