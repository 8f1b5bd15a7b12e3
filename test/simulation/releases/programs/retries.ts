/**
 * Tasks and workflow steps fail a planned number of times: from never to more often than their policy allows. A _job_ is
 * one task, or one run whose steps follow each other.
 */
import { isDeepStrictEqual } from "node:util";
import type { Here } from "fractal-tree/testing";
import type { Node } from "../../../../src/index.js";
import type { RetryPolicy, Workflows } from "../../../../src/workflows.js";
import { Dice } from "../../fleet/dice.js";
import { applyConditions } from "../apply-conditions.js";
import { type Conditions, drawMostlyCalmConditions } from "../conditions.js";
import type { Deployment } from "../deployment.js";
import { drawLoad, type Load, offer, perSecond, sleep } from "../load.js";
import { meanTime, type Measures, wrongResults } from "../measures.js";
import { wholeBetween } from "../ranges.js";
import { Attempts } from "./attempts.js";

export interface RetriesProgram {
  readonly kind: "retries";
  readonly retry: RetryPolicy;
  /** The errors of one job in five ask for this delay, unless it is null. */
  readonly retryAfterMs: number | null;
  readonly handlerMs: number;
  readonly steps: number;
  /** Each request creates one task and one run. */
  readonly load: Load;
  readonly conditions: Conditions;
}

interface Input {
  readonly job: number;
  readonly step: number;
}

interface Records {
  readonly tasks: Attempts;
  readonly steps: Attempts;
  /** Of the worker's latest start. */
  orchestrator: Workflows | null;
}

type Outcome = "completed" | "failed" | "wrong result";

/** One more than the most attempts that a policy allows. */
const FAILURES_MAX = 5;
const ENDED_WITHIN_MS = 90_000;
const LEASE_MS = 10_000;

export function drawRetries(dice: Dice): RetriesProgram {
  const load = drawLoad(dice, wholeBetween(dice, 7, 14), wholeBetween(dice, 1_000, 10_000));
  const initialDelayMs = wholeBetween(dice, 100, 1_500);
  const retry = {
    ...(dice.chance(0.8) && { maxAttempts: dice.pick([1, 2, 3, 4, 4]) }),
    ...(dice.chance(0.8) && { initialDelayMs, maxDelayMs: initialDelayMs * wholeBetween(dice, 1, 8) }),
    ...(dice.chance(0.5) && { exponentialBase: dice.pick([1, 1.5, 3]) }),
    ...(dice.chance(0.5) && { jitter: dice.pick([0, 0.5]) }),
    nonRetryable: ["RangeError"],
  };
  const bytesPerSecond = 10_000 * perSecond(load);
  const demand = { forMs: load.forMs, timeoutMs: LEASE_MS, bytesPerSecond, processes: ["root", "a"], hasStorage: true };
  return {
    kind: "retries",
    retry,
    retryAfterMs: dice.chance(0.3) ? wholeBetween(dice, 100, 5_000) : null,
    handlerMs: wholeBetween(dice, 5, 1_000),
    steps: dice.pick([1, 2]),
    load,
    conditions: drawMostlyCalmConditions(dice, demand),
  };
}

export async function runRetries(deployment: Deployment, program: RetriesProgram): Promise<Measures> {
  const { clock } = deployment.world;
  const { load } = program;
  const records: Records = { tasks: new Attempts(clock), steps: new Attempts(clock), orchestrator: null };
  deployment.addRoot();
  deployment.add("web", { node: () => ({ path: "shop.web" }) });
  deployment.add("a", {
    node: () => ({ path: "shop.a" }),
    main: (node, here) => startWorker(deployment, program, records, { node, here }),
  });
  await deployment.start();
  applyConditions(deployment, program.conditions);

  const tasks = offer(deployment, load, (job) => createTaskTwice(deployment, program, job));
  const runs = offer(deployment, load, (job) => startRun(records, program, job));
  await deployment.settle([...tasks, ...runs], load.forMs + ENDED_WITHIN_MS);
  return {
    ...measuresOf("task", records.tasks, await deployment.settle(tasks, 1), load),
    ...measuresOf("step", records.steps, await deployment.settle(runs, 1), load),
  };
}

function measuresOf(what: "task" | "step", attempts: Attempts, outcomes: readonly Outcome[], load: Load): Measures {
  const jobs = what === "task" ? "tasks" : "runs";
  const countOf = (outcome: Outcome): number => outcomes.filter((each) => each === outcome).length;
  const { distinct, repeated } = attempts.effects;
  return {
    [`completed ${jobs}`]: { kind: "completed work", count: countOf("completed"), of: load.count },
    [`ended ${jobs}`]: { kind: "completed work", count: outcomes.length, of: load.count },
    [`wrong results of ${jobs}`]: wrongResults(countOf("wrong result"), load.count),
    [`${what} attempts`]: { kind: "exact count", count: distinct, of: distinct + repeated },
    [`repeated ${what} attempts`]: { kind: "repeated effects", count: repeated, of: distinct },
    [`${what} attempts out of order`]: wrongResults(attempts.outOfOrder, distinct),
    [`changed ${what} keys`]: wrongResults(attempts.changedKeys, distinct),
    [`shared ${what} keys`]: wrongResults(attempts.sharedKeys, distinct),
    [`delay of a ${what}'s first retry`]: meanTime("scheduled delay", attempts.firstDelaysMs),
    [`delay of a ${what}'s later retries`]: meanTime("scheduled delay", attempts.laterDelaysMs),
  };
}

function startWorker(
  { api, world }: Deployment,
  program: RetriesProgram,
  records: Records,
  { node, here }: { readonly node: Node; readonly here: Here },
): Promise<unknown> {
  const perform = async (attempts: Attempts, input: Input, attempt: number, key: string): Promise<Input> => {
    const started = { ...input, attempt, key };
    attempts.started(started);
    await sleep(here.clock, program.handlerMs);
    if (attempt > (input.job + input.step) % (FAILURES_MAX + 1)) return input;
    attempts.failed(started);
    throw errorOf(program, input);
  };
  // With numbers of its own, the jitter stays the same when a build's node draws more or fewer.
  const { random } = new Dice(Math.floor(world.random() * 2 ** 31));
  records.orchestrator = api.workflows(node, { random, onError: () => {} });
  records.orchestrator.register("step", ({ input, attempt, idempotencyKey }) =>
    perform(records.steps, input as Input, attempt, idempotencyKey),
  );
  return api
    .tasks(node)
    .work({ job: ({ input, attempt, id }) => perform(records.tasks, input as Input, attempt, id) }, { slots: 20 });
}

function errorOf({ retryAfterMs }: RetriesProgram, { job }: Input): Error {
  if (job % 10 === 5) return new RangeError("a planned failure that is not retried");
  const error = new Error("a planned failure");
  return retryAfterMs !== null && job % 5 === 2 ? Object.assign(error, { retryAfterMs }) : error;
}

/** The second request has the same idempotency key, so it must create no task with another id. */
async function createTaskTwice({ api, world }: Deployment, { retry }: RetriesProgram, job: number): Promise<Outcome> {
  const input: Input = { job, step: 0 };
  const create = () => api.tasks(world.node("web")).create({ type: "job", input, idempotencyKey: `job-${job}`, retry });
  await create();
  const task = await create();
  return task.result.then(
    (result) => (isDeepStrictEqual(result, input) ? "completed" : "wrong result"),
    () => "failed",
  );
}

async function startRun({ orchestrator }: Records, program: RetriesProgram, job: number): Promise<Outcome> {
  if (orchestrator === null) throw new Error("the worker has never started");
  const steps = Array.from({ length: program.steps }, (_, step) => ({
    id: `step${step}`,
    type: "step",
    input: { job, step },
    dependencies: step === 0 ? [] : [`step${step - 1}`],
    retry: program.retry,
  }));
  const { status, steps: states } = await orchestrator.run(steps, { id: `run-${job}` });
  if (status !== "completed") return "failed";
  return steps.every(({ id, input }) => isDeepStrictEqual(states[id]?.result, input)) ? "completed" : "wrong result";
}
