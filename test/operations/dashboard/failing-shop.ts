/**
 * An application in which every kind of work fails, with markers in all of its data. `NAMED` is always in a field `iban`,
 * which the dashboard's `hide` can find. `BARE` is in no field, so `hide` shows it, but only as a payload.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { assign, createMachine, fromPromise, setup } from "xstate";
import { z } from "zod";
import {
  actorKind,
  type App,
  fromTask,
  fromWorkflow,
  HandlerError,
  liveKind,
  operation,
  sendToActor,
  startApp,
  stepType,
  task,
  workflow,
} from "../../../src/app.js";
import { createNode, type Logger, machineAt, type Telemetry } from "../../../src/index.js";
import { workstreams } from "../../../src/services.js";
import { item, resultOf } from "../../../src/workflows.js";
import { eventually } from "../../support/eventually.js";

export const NAMED = "XX00NAMED";
export const BARE = "YY00BARE";
export const DATA = { status: 402, iban: NAMED };

/** The values of parameters by which readings find one piece of work. */
export type Subject = Readonly<Record<string, string | number>>;

type Instruments = { readonly logger: Logger; readonly telemetry: readonly Telemetry[] };

class Account {
  readonly iban = NAMED;

  toString(): string {
    return this.iban;
  }
}

/** What each kind of work throws. */
const THROWN: Readonly<Record<string, () => unknown>> = {
  record: () => ({ ...DATA, name: BARE, request: DATA }),
  described: () => ({ ...DATA, message: "declined" }),
  array: () => [BARE],
  instance: () => new Account(),
  cause: () => new Error("declined", { cause: DATA }),
  text: () => new Error("declined", { cause: BARE }),
  parts: () => new AggregateError([DATA, [BARE]], "declined"),
  details: () => new HandlerError("DECLINED", { details: DATA }),
};
export const WAYS = Object.keys(THROWN);

interface Order {
  readonly way: string;
  readonly iban: string;
}

export const orderOf = (way: string): Order => ({ way, ...DATA });

function fail({ way }: Order): never {
  throw THROWN[way]?.();
}

/** Rejects every value, and quotes it as Valibot does. */
const NOTHING: StandardSchemaV1 = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value) => ({ issues: [{ message: `Expected never but received ${JSON.stringify(value)}` }] }),
  },
};

const ONCE = { retry: { maxAttempts: 1 } };
const pay = task("pay", operation<Order, null>(), ONCE);
const payLater = task("pay-later", operation<Order, null>(), { retry: { initialDelayMs: 3_600_000, jitter: 0 } });
const echo = task("echo", operation<Order, Order>());
const strictInput = task("strict-input", operation({ input: NOTHING, output: z.unknown() }), ONCE);
const strictOutput = task("strict-output", operation({ input: z.unknown(), output: NOTHING }), ONCE);
const payStep = stepType("pay", operation<Order, null>());
const paying = workflow("paying", operation<{ order: Order }, void>())
  .step("pay", payStep, ({ variable }) => ({ input: variable("order") }))
  .build();

type TillEvent = { readonly type: "note" | "throw" | "promise" | "task" | "run" | "strict" | "forward" } & Order;

const orderIn = ({ event }: { readonly event: TillEvent }): Order => orderOf(event.way);

const till = setup({
  types: { context: {} as Order, events: {} as TillEvent },
  actors: { charge: fromPromise(({ input }: { input: Order }) => Promise.resolve(input).then(fail)) },
}).createMachine({
  context: orderOf(""),
  initial: "open",
  states: {
    open: { on: { throw: { actions: assign(({ event }) => fail(event)) }, promise: "charging" } },
    charging: { invoke: { src: "charge", input: orderIn } },
  },
});

const picky = actorKind("picky", createMachine({}), { events: NOTHING as never });

const order = setup({
  types: { context: {} as Order, events: {} as TillEvent },
  actors: {
    charge: fromPromise(({ input }: { input: Order }) => Promise.resolve(input).then(fail)),
    pay: fromTask(pay),
    paying: fromWorkflow(paying),
    strict: fromTask(strictInput),
  },
}).createMachine({
  context: orderOf(""),
  initial: "open",
  states: {
    open: {
      on: {
        throw: { actions: assign(({ event }) => fail(event)) },
        forward: { actions: sendToActor(picky, "one", { type: "note", ...DATA }) },
        promise: "charging",
        task: "paying",
        run: "running",
        strict: "waiting",
      },
    },
    charging: { invoke: { src: "charge", input: orderIn } },
    paying: { invoke: { src: "pay", input: orderIn } },
    running: { invoke: { src: "paying", input: (args) => ({ order: orderIn(args) }) } },
    waiting: { after: { 1: "checking" } },
    checking: { invoke: { src: "strict", input: BARE } },
  },
});

const orders = actorKind("order", order, { ...ONCE, history: {}, index: ({ context }) => ({ iban: context.iban }) });
const patient = actorKind("patient", till, { retry: { initialDelayMs: 3_600_000, maxDelayMs: 3_600_000 } });
const tills = liveKind("till", till);

const CRASHES = WAYS.flatMap((way) => (["throw", "promise"] as const).map((type) => ({ type, ...orderOf(way) })));
const idOf = ({ type, way }: { readonly type: string; readonly way: string }): string => `${type}-${way}`;

export function startShop(options: Instruments, revealPayloads: boolean): Promise<App> {
  const commands = { pay: fail, strict: { input: NOTHING, run: () => null } };
  return startApp({
    ...options,
    name: "shop",
    storage: "memory",
    parts: { node: { revealPayloads } },
    actors: [orders, patient, picky],
    tasks: {
      ...pay.handler(({ input }) => fail(input)),
      ...payLater.handler(({ input }) => fail(input)),
      ...echo.handler(({ input }) => input),
      ...strictInput.handler(() => null),
      ...strictOutput.handler(() => BARE),
    },
    workflows: {
      definitions: [paying],
      executors: { ...payStep.implement(({ input }) => fail(input)), echo: ({ input }) => input },
    },
    schedules: { nightly: { cron: "0 0 1 1 *", task: pay, input: orderOf("record") } },
    children: [
      {
        id: "desk",
        start: ({ path, transport }) => createNode({ path, transport, ...options, commands, revealPayloads }),
      },
      { id: "clerk", machine: till },
      ...CRASHES.map((event) => ({ id: idOf(event), machine: till })),
      { id: "single", machine: till, singleton: true },
    ],
  });
}

/** Makes all work fail, and returns what readings can be asked about. */
export async function failEverything(app: App): Promise<readonly Subject[]> {
  const kinds = [failCalls, failMachines, failLive, failDurable, failTasks, failRuns, failStreams];
  return (await Promise.all(kinds.map((kind) => kind(app)))).flat();
}

const rejected = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => Promise.reject(new Error("the work has not failed")),
    (error: unknown) => error,
  );

async function failCalls({ node }: App): Promise<Subject[]> {
  for (const way of WAYS) await rejected(node.call(`${node.path}.desk`, "pay", orderOf(way)));
  await rejected(node.call(`${node.path}.desk`, "strict", DATA));
  return [{ path: "shop" }, { path: node.path }, { path: `${node.path}.desk` }];
}

async function failMachines({ node }: App): Promise<Subject[]> {
  const events = CRASHES.map((event) => ({ path: `${node.path}.${idOf(event)}`, event }));
  events.push({ path: "shop.single", event: { type: "promise", ...orderOf("record") } });
  for (const { path, event } of events) await machineAt<typeof till>(node, path).send(event).catch(String);
  return events.map(({ path }) => ({ path }));
}

async function failLive({ live }: App): Promise<Subject[]> {
  await (await live.of(tills).start("member")).join("lobby", DATA);
  for (const event of CRASHES) {
    const actor = await live.of(tills).start(idOf(event));
    await actor.send(event).catch(String);
    await actor.ended;
  }
  return ["member", ...CRASHES.map(idOf)].map((id) => ({ kind: "till", id, room: "lobby" }));
}

async function failDurable({ actors }: App): Promise<Subject[]> {
  const types = ["promise", "task", "run"] as const;
  const pausing = WAYS.flatMap((way) => types.map((type): TillEvent => ({ type, ...orderOf(way) })));
  pausing.push({ type: "strict", ...orderOf("record") });
  const handle = actors.of(orders);
  for (const event of pausing) await handle.create(idOf(event)).then(() => handle.send(idOf(event), event));
  await Promise.all([handle.create("sender"), actors.of(picky).create("one"), actors.of(patient).create("one")]);
  for (const way of WAYS) await rejected(handle.send("sender", { type: "throw", ...orderOf(way) }));
  await handle.send("sender", { type: "forward", ...orderOf("record") });
  await actors.of(patient).send("one", { type: "promise", ...orderOf("record") });
  await until(async () => (await handle.count({ status: "paused" })).total === pausing.length);
  await until(async () => (await actors.of(picky).deadLetters()).length > 0);
  await until(async () => (await actors.of(patient).explain("one")).summary.includes("retries"));
  const span = { fromMs: 0, untilMs: Date.now() };
  const others = ["picky", "patient"].map((kind) => ({ kind, id: "one" }));
  return [...["sender", ...pausing.map(idOf)].map((id) => ({ kind: "order", id, ...span })), ...others];
}

async function failTasks({ tasks, schedules }: App): Promise<Subject[]> {
  const failing = await Promise.all([
    ...WAYS.map((way) => tasks.create(pay, orderOf(way))),
    tasks.create(strictOutput, DATA),
    tasks.create({ type: strictInput.name, input: BARE }),
  ]);
  await Promise.all(failing.map(({ result }) => rejected(result)));
  const [later, done] = [await tasks.create(payLater, orderOf("record")), await tasks.create(echo, orderOf("record"))];
  later.result.catch(String);
  const scheduled = await schedules.runNow("nightly");
  await until(async () => (await tasks.explain(later.id)).failures.length > 0);
  await until(async () => (await tasks.explain(scheduled)).state === "dead");
  await done.result;
  return [...failing, later, done, { id: scheduled }].map(({ id }) => ({ kind: "task", id }));
}

async function failRuns({ workflows }: App): Promise<Subject[]> {
  const first = { id: "echo", input: DATA };
  const last = { id: "last", type: "pay", input: orderOf("record") };
  const definitions = [
    ...WAYS.map((way) => [{ ...last, input: orderOf(way) }]),
    ...WAYS.map((way) => [
      { id: "echo", input: orderOf(way), undo: { type: "pay", ...ONCE } },
      { ...last, dependencies: ["echo"] },
    ]),
    [first, { id: "last", sleep: resultOf("echo") }],
    [first, { id: "last", sleep: resultOf("echo", "iban") }],
    [first, { id: "last", map: { over: [resultOf("echo"), resultOf("echo")], nameBy: "iban" }, sleep: item() }],
    [first, { id: "last", workflow: "paying", input: resultOf("echo", "iban") }],
    [first, { id: "last", map: { over: resultOf("echo", "iban") }, sleep: item() }],
    [{ id: "last", workflow: "paying", input: { order: orderOf("record") } }],
    [
      { id: "echo", signal: "go" },
      { id: "last", sleep: resultOf("echo") },
    ],
  ];
  const ids = await Promise.all(definitions.map((steps) => workflows.start(steps, { variables: DATA, context: DATA })));
  await workflows.signal(ids.at(-1) as string, "go", DATA);
  await Promise.all(ids.map((id) => rejected(workflows.result(id))));
  return ids.flatMap((id) => ["echo", "last", "echo[undo]"].map((step) => ({ kind: "run", id, step })));
}

async function failStreams({ node }: App): Promise<Subject[]> {
  await workstreams(node).work({
    done: () => DATA,
    pay: async ({ input, state, heartbeat, save, broadcast }) => {
      await Promise.all([state.set("account", DATA), heartbeat(DATA), save(DATA), broadcast(DATA)]);
      fail(input as Order);
    },
  });
  const failing = WAYS.map(async (way) => {
    const streams = [{ id: "done" }, { id: "pay", input: orderOf(way), dependencies: ["done"] }];
    await rejected((await workstreams(node).open(way, { streams, retriesMax: 0, fallback: "fail" })).converge());
    return { kind: "group", id: way };
  });
  return Promise.all(failing);
}

function until(isSo: () => Promise<boolean>): Promise<void> {
  return eventually(async () => {
    if (!(await isSo())) throw new Error(`it is not so yet: ${String(isSo)}`);
  });
}
