/** The actors of the chaos run. Each counts what it has received, and whatever came out of order. */
import { type ActorKind, actorKind, sendToActor } from "fractal-tree/actors";
import { assign, enqueueActions, setup } from "xstate";

/** Of a sequence of events that are numbered from 1. */
export interface Tally {
  readonly received: number;
  readonly last: number;
  /** Numbers that were left out. */
  readonly skipped: number;
  /** Numbers that came again, or after a higher one. */
  readonly repeated: number;
}

const NO_EVENTS: Tally = { received: 0, last: 0, skipped: 0, repeated: 0 };

/** One event in so many sets a timer. */
export const EVENTS_PER_TIMER = 4;

function tallied({ received, last, skipped, repeated }: Tally, n: number): Tally {
  return {
    received: received + 1,
    last: Math.max(last, n),
    skipped: skipped + Math.max(0, n - last - 1),
    repeated: repeated + (n <= last ? 1 : 0),
  };
}

function ledgerMachine(version: string) {
  return setup({ types: { context: {} as { notes: Tally }, events: {} as { type: "note"; n: number } } }).createMachine(
    {
      version,
      context: { notes: NO_EVENTS },
      on: { note: { actions: assign({ notes: ({ context, event }) => tallied(context.notes, event.n) }) } },
    },
  );
}

function accountMachine(version: string, ledger: ActorKind<ReturnType<typeof ledgerMachine>>) {
  return setup({
    types: {
      context: {} as { events: Tally; timersFired: number; timersSum: number },
      events: {} as { type: "add"; id: string; n: number } | { type: "tick"; n: number },
    },
  }).createMachine({
    version,
    context: { events: NO_EVENTS, timersFired: 0, timersSum: 0 },
    on: {
      add: {
        actions: [
          assign({ events: ({ context, event }) => tallied(context.events, event.n) }),
          sendToActor(
            ledger,
            ({ event }) => event.id,
            ({ event }) => ({ type: "note", n: event.n }),
          ),
          enqueueActions(({ event, enqueue }) => {
            const delay = 100 + ((event.n * 997) % 3_000);
            if (event.n % EVENTS_PER_TIMER === 0)
              enqueue.raise({ type: "tick", n: event.n }, { delay, id: `t${event.n}` });
          }),
        ],
      },
      tick: {
        actions: assign(({ context, event }) => ({
          timersFired: context.timersFired + 1,
          timersSum: context.timersSum + event.n,
        })),
      },
    },
  });
}

/** Actors sleep soon, so that timers and messages have to wake them. */
export function kindsOf(version: number) {
  const ledger = actorKind("ledger", ledgerMachine(String(version)), { idleMs: 200 });
  return { ledger, account: actorKind("account", accountMachine(String(version), ledger), { idleMs: 200 }) };
}
