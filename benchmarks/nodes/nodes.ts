/**
 * What a node costs that does nothing: trees of a root, mids, and a hundred leaves below each of them, each tree in a process
 * of its own, over the memory transport and with heartbeats. The heap counts what is still reachable after a collection,
 * less what was so before the first node. Beside them a floor: their machines and messages, and no nodes.
 */
import type { Bench, BenchOptions, Goal, Length, Measure, Reading, Subject } from "../harness/bench.js";
import { forkProgram } from "../harness/child-process.js";

const SIZES = [1_000, 10_000, 100_000] as const;
const SUPERVISED_SIZES = [500, 2_000] as const;
const FLOOR = "floor";
/** The one that is watched while it idles. */
const IDLE_LEAVES = 10_000;
/** Beats between nodes of one thread are spread over two minutes, so that each part of these is like the others. */
const IDLE_MS = { smoke: 10, short: 15_000, long: 60_000 };
/** Until what was needed to get ready has been let go. */
const CALMING_MS = 2_000;

export const nodes: Bench = {
  name: "nodes",
  question: "What does an idle node cost in memory and CPU, and how fast is a tree of 1,000 to 100,000 leaves ready?",
  runs: 1,
  warmUps: 0,
  long: { runs: 5 },
  smokeOperations: 100,
  baseline: null,
  goals: goals(),
  notes: [
    "The heap per leaf holds also its place at its parent, and its share of the nodes above it.",
    "The floor is what no implementation of these nodes can go below: their XState machines, and the five frames of their start through codec and memory transport. Its heap is that of the machines.",
  ],
  stage,
};

function goals(): Readonly<Record<string, Goal | readonly Goal[]>> {
  const linear: Goal = { of: "ratio", is: "<=", limit: 1.2, against: nameOf(10_000) };
  const stop: readonly Goal[] = [
    { of: "value", is: "<=", limit: 500 },
    { ...linear, against: supervisedName(500) },
  ];
  const large = nameOf(100_000);
  return {
    [`${large}, heap per leaf`]: linear,
    [`${large}, creation to SYNCHRONIZED, per leaf`]: linear,
    [`${supervisedName(2_000)}, CPU to stop a child`]: stop,
    [`${supervisedName(2_000)}, CPU to stop a machine child`]: stop,
  };
}

function nameOf(leaves: number): string {
  return `${leaves.toLocaleString("en")} leaves`;
}

function supervisedName(children: number): string {
  return `${children.toLocaleString("en")} supervised children`;
}

async function stage({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  const sizes = operations === null ? SIZES : [operations];
  const supervised = (operations === null ? SUPERVISED_SIZES : [operations]).map((children): Subject => ({
    variant: supervisedName(children),
    measure: () => measureIn(new URL("nodes-stop.ts", import.meta.url), children, length),
  }));
  await measure([
    ...sizes.flatMap((leaves): Subject[] => [
      { variant: nameOf(leaves), measure: () => measureIn(new URL("nodes-tree.ts", import.meta.url), leaves, length) },
      {
        variant: `${FLOOR}, ${nameOf(leaves)}`,
        measure: () => measureIn(new URL("nodes-floor.ts", import.meta.url), leaves, length),
      },
    ]),
    ...supervised,
  ]);
}

async function measureIn(module: URL, leaves: number, length: Length): Promise<readonly Reading[]> {
  // V8's memory reducer collects the garbage of the start for up to 50 s, which would count as the idle tree's CPU time.
  const flags = ["--max-old-space-size=8192", "--no-memory-reducer"];
  const input = {
    leaves,
    calmingMs: length === "smoke" ? 0 : CALMING_MS,
    idleMs: leaves === IDLE_LEAVES ? IDLE_MS[length] : null,
  };
  await using program = forkProgram(module, input, flags);
  return (await program.message()) as readonly Reading[];
}
