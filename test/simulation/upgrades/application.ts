/**
 * The code of one process, in the old or the new release. Each comparison with `change` is something that a release adds.
 *
 * An _account_ sends a note of each event to a durable ledger, to the machine `desk`, and to a live screen. An _order_
 * passes a timer, two promises, a task, an ask and a workflow.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { type AnyStateMachine, assign, createMachine, fromPromise } from "xstate";
import type { AppOptions } from "../../../src/app.js";
import type { Note } from "./books.js";
import { hasOrders, type Request } from "./program.js";
import { bookTick, type Process, type Work, work, workUntilAborted } from "./work.js";

const CHECK_MS = 100;
const CHECK_TIMEOUT_MS = 3_000;
const DAY_MS = 86_400_000;

export type Application = ReturnType<typeof applicationOf>;

export function applicationOf(process: Process) {
  const { api, change } = process;
  const index = change === "index" ? { index: ({ context }: { context: Request }) => ({ of: context.account }) } : {};
  return {
    account: api.actorKind("account", accountMachine(process)),
    ledger: api.actorKind("ledger", ledgerMachine()),
    order: api.actorKind("order", orderMachine(process), index),
    exporter: api.actorKind("exporter", exporterMachine(process)),
    screen: screenKind(process),
    session: api.liveKind("session", sessionMachine(process)),
  };
}

/** Returns the options of a replica that does the work. */
export function workerOptions(process: Process, kinds: Application): Partial<AppOptions> {
  const { program } = process;
  const { job, step, shipping, review } = declarationsOf(process);
  return {
    actors: [
      kinds.account,
      kinds.ledger,
      ...(hasOrders(program) ? [kinds.order] : []),
      ...(program.hasExport ? [kinds.exporter] : []),
    ],
    tasks: {
      ...job.handler(({ input, signal }) => work(process, `the task of ${input.mark}`, input.workMs, signal)),
      tick: ({ meta }) => bookTick(process, Number(new Date(meta?.["scheduledAt"] as string))),
    },
    workflows: {
      definitions: [shipping, review],
      executors: step.implement(({ input, stepId, signal }) =>
        work(process, `the step ${stepId} of ${input.mark}`, input.workMs, signal),
      ),
    },
    schedules: { tick: { everyMs: program.tickMs, task: { type: "tick" } } },
    children: program.movesDesk ? [{ id: "desk", machine: deskMachine(process), singleton: true }] : [],
  };
}

/** Returns the options of the process that only makes requests, and that no deploy replaces. */
export function webOptions(process: Process, kinds: Application): Partial<AppOptions> {
  return {
    actors: process.program.webHostsActors === true ? (workerOptions(process, kinds).actors ?? []) : [],
    canBeRoot: false,
    children: process.program.movesDesk ? [] : [{ id: "desk", machine: deskMachine(process) }],
  };
}

export function declarationsOf({ api, change }: Process) {
  const step = api.stepType("step", api.operation<Work, void>());
  const approval = needs(change === "schema" ? ["by", "team"] : ["by"]);
  return {
    job: api.task("job", api.operation<Work, void>()),
    step,
    shipping: api
      .workflow("shipping", api.operation<Work, void>())
      .step("pack", step, ({ variable }) => ({ input: { mark: variable("mark"), workMs: variable("workMs") } }))
      .step("ship", step, ({ variable }) => ({ input: { mark: variable("mark"), workMs: 50 }, dependencies: ["pack"] }))
      .build(),
    review: api
      .workflow("review", api.operation<Work, void>())
      .firstOf("decide", { approved: approval }, { timeoutMs: DAY_MS })
      .build(),
  };
}

function needs(fields: readonly string[]): StandardSchemaV1 {
  const validate = (value: unknown): StandardSchemaV1.Result<unknown> =>
    fields.every((field) => field in Object(value)) ? { value } : { issues: [{ message: `needs ${fields.join()}` }] };
  return { "~standard": { version: 1, vendor: "simulation", validate } };
}

function versionOf({ change, program }: Process): string {
  return change !== "none" && program.raisesVersion ? "2" : "1";
}

function accountMachine(process: Process): AnyStateMachine {
  const { api, change, program } = process;
  const total = change === "rename" ? "cents" : "balance";
  const noteOf = ({ context, event }: Step): Note & { type: "note" } => ({
    type: "note",
    from: String(event["account"]),
    number: Number(context[total]),
    mark: String(event["mark"]),
  });
  const book = [
    assign(({ context, event }: Step) => ({
      [total]: Number(context[total]) + 1,
      marks: [...(context["marks"] as string[]), event["mark"]],
    })),
    api.sendToActor("ledger", "main", noteOf, { create: {} }),
    api.sendToActor(screenKind(process), "main", noteOf),
    api.sendToNode(program.movesDesk ? "shop.desk" : "shop.replicas.web.desk", noteOf),
  ];
  const answer = api.reply(
    ({ event }: Step) => event["replyTo"] as never,
    ({ event }: Step) => event["mark"] as never,
  );
  return createMachine({
    version: versionOf(process),
    context: { [total]: 0, marks: [], ...(change === "field" && { bonus: 5 }) },
    on: {
      add: { actions: book },
      reserve: { actions: [...book, answer] },
      ...(change === "event" && { refund: { actions: book } }),
    },
  } as never);
}

function ledgerMachine(): AnyStateMachine {
  return createMachine({
    context: { notes: [] as object[] },
    on: { note: { actions: assign({ notes: ({ context, event }) => [...context.notes, event] }) } },
  });
}

function orderMachine(process: Process): AnyStateMachine {
  const { api, books, change } = process;
  const { job, shipping } = declarationsOf(process);
  const input = ({ context }: { context: Request }): Request => context;
  const promise = (name: string, forMs?: number) =>
    fromPromise<void, Work>(({ input: { mark, workMs }, signal }) =>
      work(process, `the ${name} of ${mark}`, forMs ?? workMs, signal),
    );
  const brief = ({ context }: { context: Request }): Work => ({ mark: context.mark, workMs: context.workMs / 10 });
  const question = ({ context: { account, mark } }: { context: Request }): object => ({
    id: account,
    event: { type: "reserve", account, mark },
  });
  const timedOut = ({ context }: { context: Request }): void =>
    books.breaks("no-timeout", `the check of ${context.mark} timed out`);
  return createMachine({
    version: versionOf(process),
    context: ({ input: request }: { input: Request }) => request,
    initial: "placed",
    states: {
      placed: { after: { 1_000: "checking" } },
      checking: {
        invoke: { src: promise("check", CHECK_MS), input, onDone: "printing" },
        after: { [CHECK_TIMEOUT_MS]: { target: "printing", actions: timedOut } },
      },
      printing: { invoke: { src: promise("print"), input, onDone: change === "state" ? "wrapping" : "paying" } },
      ...(change === "state" && { wrapping: { after: { 2_000: "paying" } } }),
      paying: { invoke: { src: api.fromTask(job), input: brief, onDone: "reserving" } },
      reserving: { invoke: { src: api.ask("account"), input: question, onDone: "shipping", onError: "unanswered" } },
      shipping: { invoke: { src: api.fromWorkflow(shipping), input: brief, onDone: "shipped" } },
      shipped: { type: "final" },
      unanswered: { type: "final" },
    },
  } as never);
}

function exporterMachine(process: Process): AnyStateMachine {
  return createMachine({
    invoke: { src: fromPromise(({ signal }) => workUntilAborted(process, "the export", signal)) },
  });
}

function deskMachine(process: Process): AnyStateMachine {
  return createMachine({
    invoke: { src: fromPromise(({ signal }) => workUntilAborted(process, "the desk", signal)) },
    on: { note: { actions: ({ event }) => process.books.received("the desk", event as never) } },
  });
}

/** The web process runs the one screen, which is also in the room `lobby`. */
function screenKind({ api, books }: Process) {
  const machine: AnyStateMachine = createMachine({
    on: {
      note: { actions: ({ event }) => books.received("the screen", event as never) },
      show: { actions: ({ event }) => books.count("events-once", `${String(event["mark"])} shown`) },
      "room.gap": { actions: () => books.breaks("events-once", "the screen got a gap") },
    },
  });
  return api.liveKind("screen", machine);
}

/** Each process runs one session, which passes its events on to the accounts. */
function sessionMachine({ api }: Process): AnyStateMachine {
  const forward = api.sendToActor(
    "account",
    ({ event }: Step) => String(event["account"]),
    ({ event }: Step) => event,
  );
  return createMachine({ on: { add: { actions: forward } } } as never);
}

interface Step {
  readonly context: Readonly<Record<string, unknown>>;
  readonly event: { readonly type: string; readonly [field: string]: unknown };
}
