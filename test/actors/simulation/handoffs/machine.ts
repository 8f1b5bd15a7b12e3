/** An actor that hands jobs to tasks and workflow runs, and writes into its context what became of each. */
import {
  type AnyActorLogic,
  type AnyEventObject,
  type AnyStateMachine,
  assign,
  createMachine,
  enqueueActions,
} from "xstate";
import { fromTask, fromWorkflow, operation, stepType, task, workflow } from "../../../../src/app.js";

export interface Job {
  /** Unique in a run. */
  readonly op: string;
  /** How long it takes. Null if only a cancel ends it. */
  readonly ms: number | null;
  readonly fails: boolean;
  /** How long the state that invokes it waits. */
  readonly limitMs?: number;
}

export interface Outcome {
  readonly op: string;
  /** The result, which is the job's `op`, or the error's message. */
  readonly text: string;
}

export interface JobsContext {
  /** The `op`s of the jobs that the actor waits for. */
  readonly open: readonly string[];
  readonly invoked: Job | null;
  readonly outcomes: readonly Outcome[];
  /** The jobs whose state a time limit or a post has left. */
  readonly exits: readonly (readonly [op: string, by: "limit" | "post"])[];
}

export const work = task("work", operation<Job, string>());
/** A second type, which may overtake the first in a full queue. */
export const otherWork = task("otherWork", operation<Job, string>());
export const book = stepType("book", operation<string, string>());
export const unbook = stepType("unbook", operation<string, void>());
export const ship = stepType("ship", operation<Job, string>());
const order = workflow("order", operation<{ op: string; job: Job }, object>())
  .step("book", book, ({ variable }) => ({ input: variable("op"), undo: unbook }))
  .step("ship", ship, ({ variable }) => ({ input: variable("job"), dependencies: ["book"] }))
  .returns(({ resultOf }) => resultOf("ship") as never);

const LOGIC: Readonly<Record<string, AnyActorLogic>> = {
  task: fromTask(work, { retry: { maxAttempts: 1 } }),
  otherTask: fromTask(otherWork, { retry: { maxAttempts: 1 } }),
  run: fromWorkflow(order, ({ job }) => ({ cancelMode: job.ms === null ? "immediate" : "graceful" })),
};

interface Args {
  readonly context: JobsContext;
  readonly event: AnyEventObject;
}

const INITIAL: JobsContext = { open: [], invoked: null, outcomes: [], exits: [] };
const inputOf = (src: string, job: Job): unknown => (src === "run" ? { op: job.op, job } : job);
const without = ({ open }: JobsContext, op: unknown): readonly string[] => open.filter((each) => each !== op);

/**
 * `task` and `run` enter a state that invokes a job, and `leave` leaves it. `spawn` spawns a job, and `stop` stops it.
 * A job with a limit is invoked by `limitedtask` or `limitedrun`, which `posted` leaves too.
 * `applying` is called in the step that applies an outcome, and throws to fail that step.
 */
export function jobsMachine(applying: (op: string) => void): AnyStateMachine {
  const ended = (opOf: (args: Args) => string): unknown =>
    assign((args: Args) => {
      const { context, event } = args;
      const op = opOf(args);
      applying(op);
      const text = "error" in event ? (event["error"] as Error).message : (event["output"] as string);
      return { open: without(context, op), outcomes: [...context.outcomes, { op, text }] };
    });
  const invoking = (src: string): object => {
    const end = { target: "idle", actions: ended(({ context }) => context.invoked?.op ?? "") };
    return {
      entry: assign(({ context, event }: Args) => ({
        invoked: event["job"],
        open: [...context.open, event["job"].op],
      })),
      exit: assign(({ context }: Args) => ({ open: without(context, context.invoked?.op) })),
      invoke: { src, input: ({ event }: Args) => inputOf(src, event["job"] as Job), onDone: end, onError: end },
    };
  };
  const exit = (by: "limit" | "post"): object => ({
    target: "idle",
    actions: assign(({ context }: Args) => ({ exits: [...context.exits, [context.invoked?.op ?? "", by] as const] })),
  });
  const limited = (src: string): object => ({
    ...invoking(src),
    after: { limit: exit("limit") },
    on: { posted: { ...exit("post"), guard: ({ context, event }: Args) => event["op"] === context.invoked?.op } },
  });
  const spawned = { actions: ended(({ event }) => event["actorId"] as string) };
  const spawn = enqueueActions(({ context, event, enqueue }) => {
    const { src, job } = event as AnyEventObject;
    enqueue.spawnChild(src, { id: job.op, input: inputOf(src, job) });
    enqueue.assign({ open: [...context["open"], job.op] });
  });
  const stop = enqueueActions(({ context, event, enqueue }) => {
    const { op } = event as AnyEventObject;
    if (op === context["invoked"]?.op) return;
    enqueue.stopChild(op);
    enqueue.assign({ open: without(context as JobsContext, op) });
  });
  const config = {
    context: INITIAL,
    initial: "idle",
    states: {
      idle: {},
      task: invoking("task"),
      run: invoking("run"),
      limitedtask: limited("task"),
      limitedrun: limited("run"),
    },
    on: {
      task: ".task",
      run: ".run",
      limitedtask: ".limitedtask",
      limitedrun: ".limitedrun",
      leave: ".idle",
      spawn: { actions: spawn },
      stop: { actions: stop },
      "xstate.done.actor.*": spawned,
      "xstate.error.actor.*": spawned,
    },
  };
  return createMachine(config as never, { actors: LOGIC, delays: { limit: ({ event }) => event["job"].limitMs } });
}
