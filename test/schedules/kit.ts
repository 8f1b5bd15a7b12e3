/** A tree in virtual time whose root can be replaced, with a worker and an orchestrator that record what they run. */
import type { Node } from "../../src/index.js";
import { hosting, type HostingOptions, schedules, tasks } from "../../src/services.js";
import { workflows } from "../../src/workflows.js";
import { World } from "../tree/node/kit.js";
import { type Engine, inMemory } from "../coordination/engines.js";

export const KINDS = ["task", "workflow"] as const;
export type Kind = (typeof KINDS)[number];

export const MINUTE = 60_000;

export interface Firing {
  /** The tick's time, as its handler was told. */
  readonly atMs: number;
  readonly startedMs: number;
  readonly signal: AbortSignal;
  readonly input: unknown;
}

export function targetOf(kind: Kind, input: unknown = null) {
  return kind === "task" ? { task: { type: "report", input } } : { workflow: [{ id: "report", input }], variables: {} };
}

export async function scheduledTree({ engine = inMemory, ...options }: HostingOptions & { engine?: Engine } = {}) {
  const world = new World();
  const log = await engine.open(world);
  const fired: Firing[] = [];
  const work = { takesMs: 0 };
  let root: Node;

  const startRoot = async (): Promise<void> => {
    root = world.node({ path: "shop", ...hosting(log, options) });
    await world.settle(root.start());
  };
  const run = async (scheduledAt: unknown, signal: AbortSignal, input: unknown): Promise<void> => {
    fired.push({ atMs: Date.parse(String(scheduledAt)), startedMs: world.clock.wallNow(), signal, input });
    if (work.takesMs === 0) return;
    await new Promise((resolve) => {
      world.clock.setTimeout(() => resolve(null), work.takesMs);
      signal.addEventListener("abort", resolve);
    });
  };
  /** A process that runs tasks and workflows. */
  const startApp = async (name: string) => {
    const node = world.client({ name });
    await world.settle(node.ready());
    await world.settle(
      tasks(node).work(
        { report: ({ meta, signal, input }) => run(meta?.["scheduledAt"], signal, input) },
        { slots: 50 },
      ),
    );
    const flows = workflows(node, {
      pollMs: 2_000,
      executors: { report: ({ workflowContext, signal, input }) => run(workflowContext["scheduledAt"], signal, input) },
    });
    return { node, flows, timetable: schedules(node, { workflows: flows }) };
  };

  await startRoot();
  const app = await startApp("app");
  /** Runs until `offsetMs` after the next full minute, and returns that minute. */
  const toNextMinute = async (offsetMs = 5_000): Promise<number> => {
    const minuteMs = (Math.floor(world.clock.wallNow() / MINUTE) + 1) * MINUTE;
    await world.run(minuteMs + offsetMs - world.clock.wallNow());
    return minuteMs;
  };
  const zeroMs = await toNextMinute();
  return {
    ...app,
    world,
    fired,
    work,
    startApp,
    startRoot,
    stopRoot: () => world.settle(root.stop()),
    toNextMinute,
    zeroMs,
    /** The ticks that fired, as minutes since the tree was ready. */
    minutes: () => fired.map(({ atMs }) => (atMs - zeroMs) / MINUTE),
  };
}
