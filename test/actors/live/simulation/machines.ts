/** A live connection that records all that happens to it, and a durable desk that takes its notes and calls it. */
import { assign, createMachine, enqueueActions, fromCallback, raise } from "xstate";
import type { ActorKind } from "../../../../src/actors.js";
import { actorKind, callLive, liveKind, type LiveKind, sendToActor } from "../../../../src/app.js";
import type { History, Start } from "./history.js";

export const DESK = "desk";
const TIMER_MS = 700;

export type ConnectionEvent = { readonly type: "add" | "arm" | "ring" | "crash" | "hangUp"; readonly number: number };

export interface Kinds {
  readonly connection: LiveKind;
  readonly desk: ActorKind;
}

export function kindsOf(history: History): Kinds {
  const { now, setup } = history;
  type Args = { readonly context: { readonly start: Start }; readonly event: ConnectionEvent };
  const enter =
    (value: string) =>
    ({ context }: Args): void =>
      void context.start.states.push({ atMs: now(), value });
  const apply = ({ context, event }: Args): void => void context.start.applied.push(event.number);
  const socket = fromCallback<ConnectionEvent, Start>(({ input: start }) => {
    start.bootsMs.push(now());
    start.invocations++;
    return () => void start.invocations--;
  });
  const report = sendToActor(DESK, DESK, ({ event }: Args) => ({ type: "note", number: event.number }));
  const machine = createMachine({
    types: {} as { context: Args["context"]; events: ConnectionEvent; input: Start },
    context: ({ input }) => ({ start: input }),
    invoke: { src: socket, input: ({ context }) => context.start },
    initial: "even",
    states: {
      even: { entry: enter("even"), on: { add: { target: "odd", actions: apply } } },
      odd: {
        entry: enter("odd"),
        on: {
          add: {
            target: "even",
            actions: enqueueActions(({ enqueue, context, event }) => {
              enqueue(apply);
              if (!setup.hasDurable) return;
              enqueue(() => context.start.notes.push(event.number));
              enqueue(report as never);
            }),
          },
        },
      },
      closed: { type: "final" },
    },
    on: {
      hangUp: ".closed",
      arm: {
        actions: [
          ({ context }) => context.start.timers.push({ dueMs: now() + TIMER_MS, firedMs: Infinity }),
          raise(({ event }) => ({ type: "ring", number: event.number }), { delay: TIMER_MS }),
        ],
      },
      ring: {
        actions: ({ context, event }) => {
          const timer = context.start.timers[event.number];
          if (timer !== undefined) timer.firedMs = now();
        },
      },
      crash: {
        actions: ({ context }) => {
          context.start.crashesMs.push(now());
          throw new Error("on purpose");
        },
      },
    },
  });
  const publicContext = ({ start }: Args["context"]): unknown => ({ start: start.number });
  const connection = liveKind("connection", machine, { restart: setup.restart, publicContext }) as unknown as LiveKind;
  return { connection, desk: deskOf(connection) };
}

function deskOf(connection: LiveKind): ActorKind {
  type Event = { readonly type: "note" | "call"; readonly number: number; readonly id: string };
  const machine = createMachine({
    types: {} as { context: { notes: number[]; id: string; number: number }; events: Event },
    context: { notes: [], id: "", number: 0 },
    initial: "idle",
    on: { note: { actions: assign({ notes: ({ context, event }) => [...context.notes, event.number] }) } },
    states: {
      idle: { on: { call: { target: "calling", actions: assign(({ event: { id, number } }) => ({ id, number })) } } },
      calling: {
        invoke: {
          src: callLive(connection),
          input: ({ context: { id, number } }) => ({ id, event: { type: "add", number } }),
          onDone: "idle",
          onError: "idle",
        },
      },
    },
  });
  return actorKind(DESK, machine);
}
