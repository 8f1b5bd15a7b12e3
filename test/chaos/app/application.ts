/** The application of the chaos run: accounts that send each event on and enqueue a receipt, purchases, tasks and workflows. */
import { setTimeout as sleep } from "node:timers/promises";
import { actorKind, type App, type AppOptions, enqueueTask, operation, sendToActor, task } from "fractal-tree/app";
import type { RunningTask } from "fractal-tree/services";
import { resultOf, sequential, type StepContext } from "fractal-tree/workflows";
import { assign, createMachine, enqueueActions, fromCallback, fromPromise, setup } from "xstate";
import type { ProcessJournal } from "../process-journal.js";
import { surveyHandler } from "./loads/checkpoint-load.js";
import { Executions } from "./executions.js";
import { importHandler } from "./loads/import-load.js";
import { type AppPlan, measuresWaits, type Release } from "./plan.js";
import { checkout, dispatch, hold, payment, type Purchase, release, shipping, type WorkInput } from "./purchase.js";
import { type AppEvent, APPROVAL_MS, RECEIPT_SLOTS, receiptOf, STEPS } from "./records.js";
import { declareSingleton } from "./singleton.js";

export const ACTORS = Array.from({ length: 6 }, (_, place) => `a${place}`);
export const EFFECTS_TABLE = "create table effects (run text, step text, execution text)";
/** Each transaction of the load adds its id, so this table tells which have committed. */
export const COMMITS_TABLE = "create table commits (id text)";
/** Long enough that most faults interrupt a handler. */
const WORK_MAX_MS = 600;

const RECEIPT_MS = 150;
const UNDO_MAX_MS = 1_000;
const OBSERVE_MS = 10_000;

export const TASK_TYPES = ["job", "mail", "reminder"] as const;
/** The name of the schedule, and the type of its tasks. */
export const TICK = "tick";

const types = { context: {} as { ids: string[] }, events: {} as { type: "add"; actor: string; id: string } };

const receipt = task("receipt", operation<WorkInput, string>());
export const ledger = actorKind(
  "ledger",
  setup({ types }).createMachine({
    context: { ids: [] },
    on: { add: { actions: assign({ ids: ({ context, event }) => [...context.ids, event.id] }) } },
  }),
);

export const account = actorKind(
  "account",
  setup({ types }).createMachine({
    context: { ids: [] },
    on: {
      add: {
        actions: [
          assign({ ids: ({ context, event }) => [...context.ids, event.id] }),
          sendToActor(
            ledger,
            ({ event }) => event.actor,
            ({ event }) => event,
          ),
          enqueueActions(({ enqueue, event }) => {
            const input = { work: receiptOf(event.id), behaviour: { forMs: RECEIPT_MS } };
            enqueue(enqueueTask(receipt, input));
          }),
        ],
      },
    },
  }),
);

/** Sensors and echoes show whether a replica on a test host serves. */
export const sensor = actorKind(
  "sensor",
  setup({
    types: { context: {} as { count: number }, events: {} as { type: "measure"; text?: string } },
  }).createMachine({
    context: { count: 0 },
    on: { measure: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  }),
);
export const echo = task("echo", operation<boolean, boolean>());
/** Enough for all that pile up during an outage. */
const ECHO_SLOTS = 50;

/** A run with `--cloud` times these. A subscriber's invocation never ends, so each crash of its host interrupts it. */
export const subscriber = actorKind(
  "subscriber",
  setup({
    types: { context: {} as { count: number }, events: {} as { type: "count" } },
    actors: { listen: fromCallback(() => {}) },
  }).createMachine({
    context: { count: 0 },
    invoke: { src: "listen" },
    on: { count: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  }),
);
export const lookup = actorKind(
  "lookup",
  createMachine({
    initial: "looking",
    states: { looking: { invoke: { src: fromPromise(() => Promise.resolve()), onDone: "found" } }, found: {} },
  }),
);
export const ping = { name: "ping", steps: sequential("pong") };

const approval = { name: "approval", steps: [{ id: "review", signal: "approved", timeoutMs: APPROVAL_MS }] };

export const order = {
  name: "order",
  steps: sequential(...STEPS),
  output: Object.fromEntries(STEPS.map((step) => [step, resultOf(step)])),
};

export interface Host {
  readonly id: string;
  readonly plan: AppPlan;
  readonly journal: ProcessJournal<AppEvent>;
  readonly purchase: Purchase;
  /** Handlers run only after the start, when the application exists. */
  readonly app: () => App;
}

/** Returns the options that only workers have. */
export function hostedBy(host: Host, { valueBytesMax, everyMs }: Release): Partial<AppOptions> {
  const { id, plan, journal, purchase } = host;
  const executions = new Executions(id, journal);
  return {
    ...declareSingleton(journal, plan.hasOnlyDeploys !== true),
    actors: [
      account,
      ledger,
      purchase,
      ...(plan.hosts === undefined ? [] : [sensor]),
      ...(plan.isCloud === true ? [subscriber, lookup] : []),
    ],
    tasks: handlersOf(host, executions),
    workflows: { definitions: [order, shipping, checkout, ping, approval], executors: executorsOf(host, executions) },
    schedules: { [TICK]: { everyMs, task: { type: TICK } } },
    parts: {
      services: { tasks: { ...plan.tasks, valueBytesMax } },
      tasks: { slots: plan.slots },
      ...(plan.storage === "postgres" && { backlog: plan.backlog }),
    },
  };
}

function handlersOf(host: Host, executions: Executions): NonNullable<AppOptions["tasks"]> {
  const handle = ({ id, input, token, attempt, signal }: RunningTask): Promise<string> => {
    const { work, behaviour } = (input as WorkInput | null) ?? { work: id, behaviour: { forMs: 0 } };
    return executions.run({ work, id, token, attempt }, behaviour, signal);
  };
  return {
    ...Object.fromEntries([...TASK_TYPES, TICK].map((type) => [type, handle])),
    ...surveyHandler(host.journal),
    ...importHandler(),
    ...receipt.handler(handle, { slots: RECEIPT_SLOTS }),
    ...(measuresWaits(host.plan) && echo.handler(({ input }) => input, { slots: ECHO_SLOTS })),
    ...payment.handler(async (running) => {
      const execution = await handle(running);
      observe(host, running.input.work, host.app().tasks.result(running.id, { timeoutMs: OBSERVE_MS }));
      return execution;
    }),
  };
}

function executorsOf(host: Host, executions: Executions) {
  // An order's steps ignore their signals, so a replica that wakes from a freeze reports results that must not count.
  const execute = async ({ runId: id, stepId: step, write }: StepContext): Promise<string> => {
    const execution = executions.nextName();
    host.journal.write({ type: "executed", id, step, execution });
    if (host.plan.storage === "postgres")
      write({ text: "insert into effects values ($1, $2, $3)", values: [id, step, execution] });
    return await sleep(Math.random() * WORK_MAX_MS, execution);
  };
  return {
    ...Object.fromEntries(STEPS.map((step) => [step, execute])),
    pong: () => null,
    convert: ({ input, runId: id, step: { timeoutMs = Infinity }, attempt, signal }: StepContext) => {
      const { work, behaviour } = input as WorkInput;
      return executions.run({ work, id, step: "convert", attempt, timeoutMs }, behaviour, signal);
    },
    ...hold.implement(async ({ input: work, runId: id, signal }) => {
      await executions.run({ work, id, step: "hold" }, { forMs: 50 }, signal);
      return work;
    }),
    ...release.implement(({ input: work, runId: id, signal }) =>
      executions.run({ work, id, step: "release" }, { forMs: Math.random() * UNDO_MAX_MS }, signal),
    ),
    ...dispatch.implement(async ({ input: { work, behaviour }, runId: id, signal }) => {
      const execution = await executions.run({ work, id, step: "dispatch" }, behaviour, signal);
      observe(host, work, host.app().workflows.result(id, { timeoutMs: OBSERVE_MS }));
      return execution;
    }),
  };
}

/** Records a time by which the work of a visit had certainly completed. Without it, the rules assume nothing. */
function observe({ journal }: Host, work: string, result: Promise<unknown>): void {
  result.then(
    () => journal.write({ type: "settled", work }),
    () => {},
  );
}
