/**
 * What it costs to know that everybody lives: frames that say nothing else, and CPU, beside heartbeats at a fixed interval
 * whose deaths are suspected as soon (99th percentile). Frames and deaths are those of a simulated parent with 20 children,
 * so that they are the same on any machine; CPU is that of a tree of 2,500 links in one process, and that of an idle
 * parent of 10,000 children over NATS.
 */
import type { Bench, BenchOptions, Measure, Reading, Subject } from "../harness/bench.js";
import { forkProgram } from "../harness/child-process.js";
import { FixedBeats } from "./heartbeats-fixed.js";
import { measureIdleParent } from "./heartbeats-nats.js";
import { World } from "./heartbeats-world.js";

const OURS = "adaptive";
/** How many intervals of silence a fixed rule takes for death. */
const FIXED = { "fixed, no beat may be lost": 1, "fixed, one may": 2, "fixed, two may": 3 } as const;
const BASELINE = "fixed, two may";
const QUIET = "simulated quiet links";
const BUSY = "simulated busy links";
const LINKS = { [QUIET]: null, [BUSY]: 1_000 } as const;
const CPU_IN_ONE_PROCESS = "CPU for 10,000 quiet links in one process";
const IDLE_PARENT = "idle parent of 10,000 children over NATS";
/** A share of messages that is lost. */
const DROP = 0.05;
/** `heartbeat.maxMs`, which settled links have. */
const SETTLED_MS = 2_000;
const FULL_SIZE = {
  kills: 200,
  countedMinutes: 3,
  lossyMinutes: 60,
  cpuTree: { mids: 50, leavesPerMid: 49, calmingMs: 3_000, seconds: 6 },
  idleParent: { children: 10_000, calmingMs: 10_000, seconds: 10 },
};
type Size = typeof FULL_SIZE;
const SMOKE_SIZE: Size = {
  kills: 2,
  countedMinutes: 1,
  lossyMinutes: 1,
  cpuTree: { mids: 2, leavesPerMid: 2, calmingMs: 0, seconds: 0.05 },
  idleParent: { children: 4, calmingMs: 0, seconds: 0.05 },
};

export const heartbeats: Bench = {
  name: "heartbeats",
  question: "What do heartbeats cost, beside fixed intervals that notice a death as soon?",
  runs: 2,
  warmUps: 0,
  long: { runs: 5 },
  baseline: BASELINE,
  goals: { [`${OURS}, ${QUIET}, heartbeats`]: { is: "<=", limit: 1, against: BASELINE } },
  notes: [
    "A link is a parent's connection with one child. A frame counts as a heartbeat if it carries a heartbeat or a report and no work. On busy links each child is sent a command every second.",
    "In one process, frames are passed by reference, and the figure is scaled up from 2,500 links. Over NATS, the children live in two other processes with one connection each, and messages are counted at the server.",
    "A fixed rule that asks nobody must bear lost beats: where none may be lost, 5 % loss makes it suspect everyone again and again. The rule that bears two is the one that suspects about as rarely as ours, and is compared with.",
  ],
  stage,
};

/** What our own detection reached in a run: the fixed rules are given intervals that reach the same. */
type Detected = Map<string, number>;

async function stage({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  const preset = length === "smoke" ? SMOKE_SIZE : FULL_SIZE;
  const size = { ...preset, kills: operations ?? preset.kills };
  const detected: Detected = new Map();
  let seed = 0;
  const ours: Subject = { variant: OURS, measure: () => measureOurs(detected, (seed += 10), size) };
  const fixed = Object.entries(FIXED).map(([variant, missed]): Subject => {
    return { variant, measure: () => measureFixed(detected, missed, variant === BASELINE ? size : null) };
  });
  const idleParent: Subject = { variant: IDLE_PARENT, measure: () => measureIdleParent(size.idleParent) };
  await measure([ours, ...fixed, idleParent]);
}

async function measureOurs(detected: Detected, seed: number, size: Size): Promise<readonly Reading[]> {
  const readings: Reading[] = [];
  for (const [links, commandEveryMs] of Object.entries(LINKS)) {
    const dying = await settled({ seed, commandEveryMs, drop: 0 });
    const p99Ms = await dying.detectionP99Ms(size.kills);
    detected.set(links, p99Ms);
    const living = await settled({ seed, commandEveryMs, drop: 0 });
    readings.push(...toReadings(links, p99Ms, await living.signsPerMinute(size.countedMinutes)));
  }
  const lossy = await settled({ seed, commandEveryMs: null, drop: DROP });
  readings.push(falseSuspicions(await lossy.falseSuspicionsPerHour(size.lossyMinutes)));
  return [...readings, await measureCpu(SETTLED_MS, size)];
}

async function measureFixed(detected: Detected, missed: number, cpuSize: Size | null): Promise<readonly Reading[]> {
  const readings: Reading[] = [];
  const beatsOf = (links: string): FixedBeats => new FixedBeats(missed, detected.get(links) ?? Number.NaN);
  for (const [links, p99Ms] of detected) {
    const beats = beatsOf(links);
    readings.push(...toReadings(links, p99Ms, beats.signsPerMinute));
    readings.push({ case: `${links}, interval`, unit: "ms", value: beats.intervalMs });
  }
  const quiet = beatsOf(QUIET);
  readings.push(falseSuspicions(quiet.falseSuspicionsPerHour(DROP)));
  return cpuSize === null ? readings : [...readings, await measureCpu(Math.round(quiet.intervalMs), cpuSize)];
}

async function settled(options: ConstructorParameters<typeof World>[0]): Promise<World> {
  const world = new World(options);
  await world.settle();
  return world;
}

function toReadings(links: string, p99Ms: number, signs: number): readonly Reading[] {
  return [
    { case: `${links}, death to suspicion, p99`, unit: "ms", value: p99Ms },
    { case: `${links}, heartbeats`, unit: "1/min per node", value: signs },
  ];
}

function falseSuspicions(value: number): Reading {
  return { case: `${QUIET}, false suspicions at ${DROP * 100} % loss`, unit: "1/child-hour", value };
}

async function measureCpu(intervalMs: number, { cpuTree }: Size): Promise<Reading> {
  const input = { ...cpuTree, intervalMs };
  await using program = forkProgram(new URL("heartbeats-tree.ts", import.meta.url), input);
  const { links, cpuMs, tookMs } = (await program.message()) as { links: number; cpuMs: number; tookMs: number };
  const percent = (cpuMs / tookMs) * 100 * (10_000 / links);
  return { case: CPU_IN_ONE_PROCESS, unit: "% of a core", value: percent };
}
