/** The machine and the commands of a node. It serves every kind of request, and runs the flows that begin at its place. */
import {
  type AnyEventObject,
  type AnyStateMachine,
  createMachine,
  enqueueActions,
  fromCallback,
  fromPromise,
  raise,
} from "xstate";
import type { Clock, Commands, Endpoint } from "../../../src/index.js";
import type { Library } from "../releases/builds.js";
import { sleep } from "../releases/load.js";
import type { Books } from "./books.js";
import { type Flow, parentOf, type Place, type Program } from "./program.js";

export interface Surroundings {
  readonly api: Library;
  readonly program: Program;
  readonly books: Books;
  readonly clock: Clock;
}

interface Request {
  readonly id: number;
  readonly flow: number;
}

type Region = Record<string, unknown>;

export function machineOf(around: Surroundings, place: Place): AnyStateMachine {
  const regions = around.program.flows.flatMap((flow, index) => {
    const region = flow.from === place.path ? REGIONS[flow.kind] : undefined;
    return region === undefined ? [] : [[`flow${index}`, region(around, flow, index)] as const];
  });
  const states = { serving: serving(around, place), ...Object.fromEntries(regions) };
  return createMachine({ type: "parallel", states } as never);
}

export function commandsOf({ api, program, books, clock }: Surroundings, node: () => Endpoint): Commands {
  return {
    work: async ({ id, flow }: Request) => {
      const { onward, workMs } = program.flows[flow] as Flow;
      books.handles(id);
      await sleep(clock, workMs);
      return onward === null
        ? id
        : await api.machineAt(node(), onward).ask({ type: "question", id, flow, isNested: true });
    },
  };
}

function serving(around: Surroundings, place: Place): Region {
  const { api, program, books, clock } = around;
  const flowOf = (event: AnyEventObject): Flow => program.flows[event["flow"] as number] as Flow;
  const watch = fromPromise(({ signal, system }) =>
    books.alone(`the promise of ${api.nodeOf(system).path}`, async () => {
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      if (place.cleanupMs > 0) await sleep(clock, place.cleanupMs);
    }),
  );
  const passOn = sendItem(around, (event) => flowOf(event).onward, { isLast: true });
  const book = ({ event }: { event: AnyEventObject }): void =>
    books.applied(event["stream"] as string, event["number"] as number, { isOrdered: place.kind !== "member" });
  const handle = ({ event }: { event: AnyEventObject }): void => {
    if (event["isNested"] !== true) books.handles(event["id"] as number);
  };
  const think = raise(
    ({ event }) => ({
      ...event,
      type: "answer",
      to: (event as AnyEventObject)["replyTo"] as string,
      replyTo: undefined,
    }),
    {
      delay: ({ event }) => flowOf(event).workMs,
    },
  );
  const answer = api.reply(
    ({ event }) => event["to"] as string,
    ({ event }: { event: AnyEventObject }) => event["id"] as number,
  );
  return {
    invoke: { src: watch },
    on: {
      item: [
        { guard: ({ event }: { event: AnyEventObject }) => event["isLast"] === true, actions: book },
        { actions: [book, passOn] },
      ],
      order: { actions: [handle, passOn] },
      question: { actions: [handle, think] },
      answer: { actions: answer },
    },
  };
}

/** Sends the next event of a stream, with `sendParent` if its target is the parent. `fields` default to the step's event. */
function sendItem(
  { api, books }: Surroundings,
  targetOf: (event: AnyEventObject) => string | null,
  fields: { readonly flow?: number; readonly isLast: boolean },
): unknown {
  return enqueueActions(({ event, system, enqueue }) => {
    const to = targetOf(event);
    if (to === null) return;
    const from = api.nodeOf(system).path;
    const { flow = (event as AnyEventObject)["flow"] as number, isLast } = fields;
    const stream = `flow ${flow} from ${from} to ${to}${isLast ? ", passed on" : ""}`;
    const item = { type: "item", stream, number: books.sends(stream), flow, isLast };
    if (to === parentOf(from) && !from.includes("member")) enqueue.sendParent(item);
    else enqueue(api.sendToNode(to, item) as never);
  });
}

/** Waits for the flow's interval, and enters `busy` if the flows are at work. */
function repeating({ books }: Surroundings, { everyMs }: Flow, busy: Region): Region {
  const idle = { after: { [everyMs]: [{ guard: () => books.isOpen, target: "busy" }, { target: "resting" }] } };
  return { initial: "idle", states: { idle, busy, resting: { after: { 1_000: "idle" } } } };
}

const REGIONS: Partial<Record<Flow["kind"], (around: Surroundings, flow: Flow, index: number) => Region>> = {
  event: (around, flow, index) =>
    repeating(around, flow, { entry: sendItem(around, () => flow.to, { flow: index, isLast: false }), always: "idle" }),

  ask(around, flow, index) {
    let request: ReturnType<Books["begins"]>;
    const input = (): object => {
      request = around.books.begins(`the ask of ${flow.from} to ${flow.to}`);
      return { event: { type: "question", id: request.id, flow: index } };
    };
    const settle = ({ event }: { event: AnyEventObject }): void => request.settle(event["output"] ?? event["error"]);
    const end = { target: "idle", actions: settle };
    const busy = { invoke: { src: around.api.ask(flow.to), input, onDone: end, onError: end } };
    // The open ask of a machine that stops is a part of its process's memory.
    return { ...repeating(around, flow, busy), invoke: { src: fromCallback(() => () => request?.forget()) } };
  },

  /** The work takes no signal, as a query does not. */
  lock(around, flow, index) {
    const { api, books, clock } = around;
    const write = fromPromise(() => books.alone("the work under the lock", () => sleep(clock, flow.workMs)));
    const idle = `#flow${index}.idle`;
    const lost = { target: "idle", actions: () => books.harm("work-runs-alone", `${flow.from} has lost the lock`) };
    const states = { locking: { on: { "lock.held": "writing" } }, writing: { invoke: { src: write, onDone: idle } } };
    const busy = {
      invoke: { src: api.holdLock, input: "account" },
      on: { "lock.lost": lost },
      initial: "locking",
      states,
    };
    return { id: `flow${index}`, ...repeating(around, flow, busy) };
  },
};
