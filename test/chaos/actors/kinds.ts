/**
 * The actors of the chaos run. Each records the numbers that it has received, in order. An account sends its ledger a
 * note of each event. In a burst, accounts also send posts to the relay `HUB`, which passes each on to `ARCHIVE`.
 */
import { type ActorKind, actorKind, sendToActor } from "fractal-tree/actors";
import { assign, enqueueActions, setup } from "xstate";
import { EVENTS_PER_TIMER } from "./check.js";
import { appended, type Sequence } from "./sequence.js";

export const [HUB, ARCHIVE] = ["hub", "archive"];

const POST_TEXT = "x".repeat(200);

interface Post {
  readonly type: "post";
  readonly from: string;
  readonly n: number;
  readonly text: string;
  readonly forwardTo: string | null;
}

function ledgerMachine(version: string) {
  return setup({
    types: { context: {} as { notes: Sequence }, events: {} as { type: "note"; n: number } },
  }).createMachine({
    version,
    context: { notes: [] },
    on: { note: { actions: assign({ notes: ({ context, event }) => appended(context.notes, event.n) }) } },
  });
}

function relayMachine(version: string) {
  return setup({ types: { context: {} as { posts: Record<string, Sequence> }, events: {} as Post } }).createMachine({
    version,
    context: { posts: {} },
    on: {
      post: {
        actions: enqueueActions(({ context: { posts }, event, enqueue }) => {
          enqueue.assign({ posts: { ...posts, [event.from]: appended(posts[event.from] ?? [], event.n) } });
          if (event.forwardTo !== null) enqueue(sendToActor("relay", event.forwardTo, { ...event, forwardTo: null }));
        }),
      },
    },
  });
}

function accountMachine(version: string, ledger: ActorKind<ReturnType<typeof ledgerMachine>>) {
  return setup({
    types: {
      input: {} as { padding: string },
      context: {} as { padding: string; events: Sequence; posts: number; timersFired: number; timersSum: number },
      events: {} as { type: "add"; id: string; n: number; posts: number } | { type: "tick"; n: number },
    },
  }).createMachine({
    version,
    context: ({ input }) => ({ padding: input.padding, events: [], posts: 0, timersFired: 0, timersSum: 0 }),
    on: {
      add: {
        actions: [
          assign({ events: ({ context, event }) => appended(context.events, event.n) }),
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
          enqueueActions(({ context, event, enqueue }) => {
            const posts = context.posts + event.posts;
            for (let n = context.posts + 1; n <= posts; n++) {
              const post: Post = { type: "post", from: event.id, n, text: POST_TEXT, forwardTo: ARCHIVE };
              enqueue(sendToActor("relay", HUB, post));
            }
            enqueue.assign({ posts });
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

/** Accounts and ledgers sleep soon, so that timers and messages have to wake them. Relays stay awake across a failover. */
export function kindsOf(version: number) {
  const ledger = actorKind("ledger", ledgerMachine(String(version)), { idleMs: 200 });
  const account = actorKind("account", accountMachine(String(version), ledger), { idleMs: 200 });
  return { ledger, account, relay: actorKind("relay", relayMachine(String(version))) };
}

export type Kinds = ReturnType<typeof kindsOf>;
