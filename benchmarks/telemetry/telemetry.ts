/** Commands to another process over NATS, with telemetry at both ends. Each variant has its two processes to itself. */
import { startNatsServer } from "../../test/support/nats-server.js";
import type { Bench, BenchOptions, Goal, Measure, Reading } from "../harness/bench.js";
import { forkProgram, together } from "../harness/child-process.js";
import { BY_HAND, CONTEXT, METRICS, NONE, SAMPLED, SAMPLED_IN_CONTEXT, VARIANTS } from "./variants.js";

const load = { label: "128 in flight", inFlight: 128, isStaggered: false };
const RATE = `${load.label}, rate`;
const GOAL: Goal = { of: "ratio", is: ">=", limit: 0.95 };

/** The other variants differ from these only in options of the SDK. */
const SMOKE_VARIANTS: ReadonlySet<string> = new Set([NONE, SAMPLED, METRICS]);

export const telemetry: Bench = {
  name: "telemetry",
  question: "What do traces and metrics cost a command whose handler does nothing?",
  runs: 7,
  warmUps: 3,
  long: { runs: 13, warmUps: 4 },
  smokeOperations: 200,
  baseline: NONE,
  comparedWith: { [SAMPLED_IN_CONTEXT]: CONTEXT },
  goals: {
    [`${SAMPLED}, ${RATE}`]: { ...GOAL, floor: `${BY_HAND}, ${RATE}` },
  },
  chart: [RATE],
  notes: [
    "Spans go through OpenTelemetry's SDK and its batch processor to an exporter that drops them.",
    "`floor`: nodes without telemetry, whose user makes the same two spans with the SDK for one call in a hundred.",
    "`context manager`: the SDK's AsyncLocalStorage is in use, which on Node 20 slows every promise of the process.",
  ],
  stage,
};

async function stage({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  await using server = await startNatsServer();
  const module = new URL("telemetry-process.ts", import.meta.url);
  const variants = Object.keys(VARIANTS).filter((variant) => length !== "smoke" || SMOKE_VARIANTS.has(variant));
  const pairs = variants.map((variant, place) => {
    const fork = (path: string) => forkProgram(module, { servers: server.url, tree: `t${place}`, variant, path });
    return { variant, caller: fork("bench"), worker: fork("bench.worker") };
  });
  const programs = pairs.flatMap(({ caller, worker }) => [caller, worker]);
  await using _ = together(...programs);
  await Promise.all(programs.map((program) => program.message()));
  await measure(
    pairs.map(({ variant, caller }) => ({
      variant,
      measure: async () => ((await caller.ask({ load, operations })) as Reading[]).filter((each) => each.case === RATE),
    })),
  );
}
