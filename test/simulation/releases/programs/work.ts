/**
 * Workers execute tasks, workflow runs or both. The tasks' checkpoints and the runs share the root's store, which may be
 * too small for all of them. At the end the clients repeat some requests, under the same ids.
 */
import type { Here } from "fractal-tree/testing";
import type { Node } from "../../../../src/index.js";
import type { TaskContext } from "../../../../src/services.js";
import type { Workflows } from "../../../../src/workflows.js";
import type { Dice } from "../../fleet/dice.js";
import { applyConditions } from "../apply-conditions.js";
import { type Conditions, drawConditions } from "../conditions.js";
import type { Deployment } from "../deployment.js";
import { drawLoad, type Load, offer, sleep } from "../load.js";
import { Effects, type Measures } from "../measures.js";
import { between, wholeBetween } from "../ranges.js";

/** The tasks or the runs of a program. A task stores each step's result as a checkpoint. */
interface Jobs {
  readonly steps: number;
  readonly stepMs: number;
  readonly resultBytes: number;
  /** The last step fails once in one of so many jobs. */
  readonly failsOneIn: number | null;
  readonly load: Load;
}

export interface WorkProgram {
  readonly kind: "work";
  readonly workers: readonly string[];
  readonly slots: number;
  readonly obeysSignal: boolean;
  /** Null leaves the default, here and in `storeBytesMax`. */
  readonly taskTimeoutMs: number | null;
  readonly storeBytesMax: number | null;
  readonly tasks: Jobs;
  readonly runs: Jobs;
  readonly conditions: Conditions;
}

interface Records {
  readonly taskSteps: Effects;
  readonly runSteps: Effects;
  /** The orchestrator of each worker's latest start. */
  readonly orchestrators: Map<string, Workflows>;
}

/** Work that ends later than this after the load counts as not completed. */
const COMPLETED_WITHIN_MS = 180_000;
/** Tasks and runs wait for as long as it takes, but a worker loses its work after the default lease. */
const LEASE_MS = 10_000;
const READ_WITHIN_MS = 30_000;
const REPEATED_REQUESTS = 3;
const RETRY = { maxAttempts: 5 };

export function drawWork(dice: Dice): WorkProgram {
  const forMs = wholeBetween(dice, 2_000, 60_000);
  const mix = dice.pick(["tasks", "runs", "both", "both"]);
  const tasks = drawJobs(dice, mix === "runs" ? 0 : wholeBetween(dice, 2, 30), 8, forMs);
  const runs = drawJobs(dice, mix === "tasks" ? 0 : wholeBetween(dice, 5, 30), 3, forMs);
  const workers = dice.chance(0.3) ? ["a", "b"] : ["a"];
  const bytes = bytesOf(tasks) + bytesOf(runs);
  const slots = wholeBetween(dice, 1, 30);
  // A task's checkpoints are deleted when it completes, so only those of the running tasks need space.
  const runningShare = Math.min(1, (slots * workers.length) / Math.max(1, tasks.load.count));
  const peakBytes = bytesOf(runs) + runningShare * bytesOf(tasks);
  const demand = {
    forMs,
    timeoutMs: LEASE_MS,
    bytesPerSecond: (1_000 * bytes) / forMs,
    processes: ["root", ...workers],
    hasStorage: true,
  };
  return {
    kind: "work",
    workers,
    slots,
    obeysSignal: dice.chance(0.5),
    taskTimeoutMs: dice.chance(0.3) ? 1_000 + Math.round(tasks.steps * tasks.stepMs * between(dice, 1, 20)) : null,
    storeBytesMax: dice.chance(0.6) ? Math.round(peakBytes * between(dice, 0.4, 2.5)) : null,
    tasks,
    runs,
    conditions: drawConditions(dice, demand),
  };
}

function drawJobs(dice: Dice, count: number, stepsMax: number, forMs: number): Jobs {
  return {
    steps: wholeBetween(dice, 1, stepsMax),
    stepMs: wholeBetween(dice, 10, 10_000),
    resultBytes: wholeBetween(dice, 500, 50_000),
    failsOneIn: dice.chance(0.3) ? wholeBetween(dice, 1, 10) : null,
    load: drawLoad(dice, count, forMs),
  };
}

function bytesOf({ load, steps, resultBytes }: Jobs): number {
  return load.count * steps * (resultBytes + 500);
}

export async function runWork(deployment: Deployment, program: WorkProgram): Promise<Measures> {
  const { tasks, runs, storeBytesMax } = program;
  const records: Records = { taskSteps: new Effects(), runSteps: new Effects(), orchestrators: new Map() };
  deployment.addRoot(storeBytesMax === null ? {} : { store: { bytesMax: storeBytesMax } });
  deployment.add("web", { node: () => ({ path: "shop.web" }) });
  for (const id of program.workers) {
    const main = (node: Node, here: Here) => startWorker(deployment, program, records, { id, node, here });
    deployment.add(id, { node: () => ({ path: `shop.${id}` }), main });
  }
  await deployment.start();
  const conditions = applyConditions(deployment, program.conditions);

  const requestTask = (number: number) => createTask(deployment, program, number);
  const requestRun = (number: number) => startRun(records, program, number);
  const requests = [...offer(deployment, tasks.load, requestTask), ...offer(deployment, runs.load, requestRun)];
  const completed = await deployment.settle(requests, runs.load.forMs + COMPLETED_WITHIN_MS);

  await conditions.recover();
  const listing = orchestratorOf(records).list({ status: "completed", limit: 1_000 });
  const [kept = []] = await deployment.settle([listing], READ_WITHIN_MS);
  const repeated = [...firstNumbers(tasks).map(requestTask), ...firstNumbers(runs).map(requestRun)];
  await deployment.settle(repeated, READ_WITHIN_MS);

  const countOf = (job: string): number => completed.filter((each) => each === job).length;
  return {
    "completed tasks": { kind: "completed work", count: countOf("task"), of: tasks.load.count },
    "completed runs": { kind: "completed work", count: countOf("run"), of: runs.load.count },
    "kept runs": { kind: "kept data", count: kept.length, of: runs.load.count },
    "repeated task steps": { kind: "repeated effects", count: records.taskSteps.repeated, of: stepsOf(tasks) },
    "repeated run steps": { kind: "repeated effects", count: records.runSteps.repeated, of: stepsOf(runs) },
  };
}

function stepsOf({ load, steps }: Jobs): number {
  return load.count * steps;
}

function firstNumbers({ load }: Jobs): number[] {
  return Array.from({ length: Math.min(REPEATED_REQUESTS, load.count) }, (_, number) => number);
}

function startWorker(
  { api }: Deployment,
  { tasks, runs, slots, obeysSignal }: WorkProgram,
  records: Records,
  { id, node, here }: { readonly id: string; readonly node: Node; readonly here: Here },
): Promise<unknown> {
  const failed = new Set<string>();
  const perform = async (
    jobs: Jobs,
    effects: Effects,
    [number, step]: readonly [number, number],
    signal: AbortSignal,
  ) => {
    const key = `${jobs === tasks ? "task" : "run"} ${number} step ${step}`;
    const mayFail = jobs.failsOneIn !== null && number % jobs.failsOneIn === 0 && step === jobs.steps - 1;
    if (mayFail && !failed.has(key)) {
      failed.add(key);
      throw new Error(`${key} fails once`);
    }
    effects.record(key);
    await sleep(here.clock, jobs.stepMs * (0.5 + here.random()), obeysSignal ? signal : undefined);
    return "x".repeat(jobs.resultBytes);
  };
  const job = async ({ input, signal, checkpoint }: TaskContext): Promise<void> => {
    for (let step = 0; step < tasks.steps; step++)
      await checkpoint(`step ${step}`, () => perform(tasks, records.taskSteps, [input as number, step], signal));
  };
  const orchestrator = api.workflows(node, { random: here.random, onError: () => {} });
  orchestrator.register("step", ({ input, signal }) =>
    perform(runs, records.runSteps, input as [number, number], signal),
  );
  records.orchestrators.set(id, orchestrator);
  return api.tasks(node).work({ job }, { slots });
}

async function createTask({ api, world }: Deployment, { taskTimeoutMs }: WorkProgram, number: number): Promise<string> {
  const timeout = taskTimeoutMs === null ? {} : { timeoutMs: taskTimeoutMs };
  const options = { type: "job", input: number, idempotencyKey: `task-${number}`, retry: RETRY, ...timeout };
  const task = await api.tasks(world.node("web")).create(options);
  await task.result;
  return "task";
}

async function startRun(records: Records, { runs }: WorkProgram, number: number): Promise<string> {
  const steps = Array.from({ length: runs.steps }, (_, step) => ({
    id: `step${step}`,
    type: "step",
    input: [number, step],
    retry: RETRY,
  }));
  const { status } = await orchestratorOf(records).run(steps, { id: `run-${number}` });
  if (status !== "completed") throw new Error(`run ${number} is ${status}`);
  return "run";
}

function orchestratorOf({ orchestrators }: Records): Workflows {
  const orchestrator = orchestrators.get("a");
  if (orchestrator === undefined) throw new Error("the first worker has never started");
  return orchestrator;
}
