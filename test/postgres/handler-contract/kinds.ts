/** Runs one function as each kind of handler, and reports its end in one form. */
import { assign, fromPromise, setup } from "xstate";
import { actorKind, type App, attemptOf, operation, task } from "../../../src/app.js";
import { workstreams } from "../../../src/services.js";
import { serveSteps, workSteps } from "../../../src/workflows.js";

export const KINDS = ["task", "local", "node", "needs", "mapped", "undo", "promise", "stream"] as const;
export type Kind = (typeof KINDS)[number];

export interface Context {
  readonly attempt: number;
  readonly signal: AbortSignal;
}

export type Handler = (kind: Kind, context: Context) => unknown;

export interface Policy {
  /** Without it, each kind has its default policy. */
  readonly retry?: { readonly maxAttempts: number; readonly initialDelayMs: number };
  readonly timeoutMs?: number;
}

/** Undefined while the work goes on. */
export type End = { readonly result: unknown } | { readonly error: string } | undefined;

function kindOfActor(handler: Handler, { retry, timeoutMs }: Policy) {
  const work = fromPromise(async ({ self, signal }) => handler("promise", { ...attemptOf(self), signal }));
  const machine = setup({ actors: { work } }).createMachine({
    context: { result: null },
    initial: "working",
    states: {
      working: {
        invoke: { src: "work", onDone: { target: "done", actions: assign({ result: ({ event }) => event.output }) } },
        after: timeoutMs === undefined ? {} : { [timeoutMs]: { target: "working", reenter: true } },
      },
      done: {},
    },
  });
  return actorKind("worker", machine, { ...(retry && { retry }), ...(timeoutMs !== undefined && { promisesMax: 1 }) });
}

function stepsOf(kind: Kind, policy: Policy, pool: string) {
  const step = { id: "work", type: kind, ...policy };
  if (kind === "node") return [{ ...step, node: pool }];
  if (kind === "needs") return [{ ...step, needs: ["gpu"] }];
  if (kind === "mapped") return [{ ...step, map: { over: [1] } }];
  if (kind !== "undo") return [step];
  return [
    { id: "work", type: "pass", undo: { type: "undo", ...policy } },
    { id: "fail", dependencies: ["work"] },
  ];
}

function groupOptionsOf({ retry, timeoutMs }: Policy) {
  return {
    streams: [{ id: "stream" }],
    ...(retry && { retriesMax: retry.maxAttempts - 1, retryDelayMs: retry.initialDelayMs, fallback: "fail" as const }),
    ...(timeoutMs !== undefined && { timeoutMs, graceMs: 5_000, requireProgress: true }),
  };
}

async function endOfTask(app: App, id: string): Promise<End> {
  const { state } = await app.tasks.explain(id);
  return state === "completed" || state === "dead" ? endOf(app.tasks.result(id)) : undefined;
}

async function endOfStream(app: App, id: string): Promise<End> {
  const group = await workstreams(app.node).get(id);
  if ((await group.status()).state === "running") return undefined;
  return endOf(group.converge().then((results) => results["stream"]));
}

async function endOfStep(app: App, id: string, kind: Kind): Promise<End> {
  const { steps } = await app.workflows.get(id);
  const step = steps[kind === "undo" ? "work[undo]" : kind === "mapped" ? "work[0]" : "work"];
  if (step?.status === "completed") return { result: step.result };
  return step?.status === "failed" ? { error: step.error?.message ?? "" } : undefined;
}

function endOf(ending: Promise<unknown>): Promise<End> {
  return ending.then(
    (result) => ({ result }),
    (error: Error) => ({ error: error.message }),
  );
}

export function asEveryKind(handler: Handler, policy: Policy = {}) {
  const as = (kind: Kind) => (context: Context) => handler(kind, context);
  const job = task("job", operation<null, unknown>(), policy);
  const worker = kindOfActor(handler, policy);
  const others = { pass: () => null, fail: () => Promise.reject(new Error("the run is to be undone")) };
  const executors = { local: as("local"), mapped: as("mapped"), undo: as("undo"), ...others };
  return {
    options: { name: "desk", actors: [worker], tasks: job.handler(as("task")), workflows: { executors } },
    async serve({ node }: App): Promise<void> {
      serveSteps(node, { node: as("node") });
      await workSteps(node, { needs: as("needs") }, { capabilities: ["gpu"] });
      await workstreams(node).work({ stream: as("stream") });
    },
    start(app: App, kind: Kind, id: string = kind): Promise<unknown> {
      if (kind === "task") return app.tasks.create(job, null, { id });
      if (kind === "promise") return app.actors.of(worker).create(id);
      if (kind === "stream") return workstreams(app.node).open(id, groupOptionsOf(policy));
      const pool = app.node.path.replace(/\.[^.]+$/, "");
      return app.workflows.start(stepsOf(kind, policy, pool), { id });
    },
    async end(app: App, kind: Kind, id: string = kind): Promise<End> {
      if (kind === "task") return endOfTask(app, id);
      if (kind === "stream") return endOfStream(app, id);
      if (kind !== "promise") return endOfStep(app, id, kind);
      const { pause, value, context } = await app.actors.of(worker).explain(id);
      if (pause !== null) return { error: pause.reason };
      return value === "done" ? { result: context.result } : undefined;
    },
  };
}
