/** The two kinds of durable actor: a conversation, and the list of one user's conversations. */
import { actorKind, fromTask, sendToActor } from "fractal-tree/app";
import { assign, fromPromise, setup } from "xstate";
import { z } from "zod";
import { complete, type Message, type ToolCall } from "./model.js";
import { tool } from "./tools.js";

const APPROVAL_MS = 60_000;
/** These bounds keep an actor's snapshot below `maxSnapshotBytes`. */
const MESSAGES_MAX = 60;
const QUEUE_MAX = 10;
const CHATS_MAX = 100;

interface Listed {
  readonly id: string;
  readonly title: string;
}

export const inbox = actorKind(
  "inbox",
  setup({ types: { context: {} as { chats: Listed[] }, events: {} as { type: "used"; chat: Listed } } }).createMachine({
    context: { chats: [] },
    on: {
      used: {
        actions: assign(({ context: { chats }, event: { chat } }) => {
          const first = chats.find(({ id }) => id === chat.id) ?? chat;
          return { chats: [first, ...chats.filter((other) => other !== first)].slice(0, CHATS_MAX) };
        }),
      },
    },
  }),
);

interface Conversation {
  readonly id: string;
  readonly owner: string;
  readonly messages: readonly Message[];
  /** The id of the next message. */
  readonly next: number;
  /** Questions that wait for the current answer. */
  readonly queue: readonly string[];
  readonly call: ToolCall | null;
}

/** The events of a conversation, as schemas. */
export const events = {
  ask: z.object({ type: z.literal("ask"), text: z.string().trim().min(1).max(1_000) }),
  approve: z.object({ type: z.literal("approve"), next: z.number() }),
  cancel: z.object({ type: z.literal("cancel") }),
};

type Answer = { readonly text: string; readonly call: ToolCall | null };
export type Token = { readonly type: "token"; readonly message: number; readonly text: string };

/** Tokens are streamed and never stored. The result is committed once. */
const answer = fromPromise<Answer, Pick<Conversation, "messages" | "next">, Token>(async ({ input, emit, signal }) => {
  let text = "";
  for await (const part of complete(input.messages, signal)) {
    if (typeof part !== "string") return { text, call: part };
    emit({ type: "token", message: input.next, text: part });
    text += part;
  }
  return { text, call: null };
});

function append({ messages, next }: Conversation, role: Message["role"], text: string): Partial<Conversation> {
  return { messages: [...messages, { id: next, role, text }].slice(-MESSAGES_MAX), next: next + 1 };
}

const machine = setup({
  types: {
    input: {} as Pick<Conversation, "id" | "owner">,
    context: {} as Conversation,
    events: {} as z.infer<(typeof events)[keyof typeof events]>,
    tags: {} as "busy",
  },
  actors: {
    answer,
    tool: fromTask(tool, ({ owner }) => ({ rateLimit: { key: `tools-${owner}`, max: 5, perMs: 60_000 } })),
  },
  actions: { notice: assign(({ context }, text: string) => append(context, "notice", text)) },
}).createMachine({
  id: "chat",
  context: ({ input }) => ({ ...input, messages: [], next: 1, queue: [], call: null }),
  on: {
    ask: {
      guard: ({ context }) => context.queue.length < QUEUE_MAX,
      actions: [
        assign({ queue: ({ context, event }) => [...context.queue, event.text] }),
        sendToActor(
          inbox,
          ({ context }) => context.owner,
          ({ context, event }) => ({ type: "used", chat: { id: context.id, title: event.text.slice(0, 60) } }),
        ),
      ],
    },
  },
  initial: "idle",
  states: {
    idle: {
      always: {
        guard: ({ context }) => context.queue.length > 0,
        target: "busy",
        actions: assign(({ context }) => {
          const [text = "", ...queue] = context.queue;
          return { ...append(context, "user", text), queue };
        }),
      },
    },
    busy: {
      tags: "busy",
      // Leaving a state aborts its promise and cancels its task.
      on: { cancel: { target: "idle", actions: { type: "notice", params: "Cancelled." } } },
      initial: "answering",
      states: {
        answering: {
          invoke: {
            src: "answer",
            input: ({ context: { messages, next } }) => ({ messages, next }),
            onDone: {
              target: "deciding",
              actions: assign(({ context, event: { output } }) => ({
                ...append(context, "assistant", output.text),
                call: output.call,
              })),
            },
            onError: { target: "#chat.idle", actions: { type: "notice", params: "The model has failed." } },
          },
        },
        deciding: {
          always: [
            { guard: ({ context }) => context.call === null, target: "#chat.idle" },
            { guard: ({ context }) => context.call?.name === "email", target: "approving" },
            { target: "calling" },
          ],
        },
        approving: {
          // An outdated tab must not approve a later call than the one that it shows.
          on: { approve: { guard: ({ context, event }) => event.next === context.next, target: "calling" } },
          after: {
            [APPROVAL_MS]: { target: "#chat.idle", actions: { type: "notice", params: "Not approved in time." } },
          },
        },
        calling: {
          invoke: {
            src: "tool",
            input: ({ context }) => ({ ...(context.call as ToolCall), owner: context.owner }),
            onDone: {
              target: "answering",
              actions: assign(({ context, event }) => append(context, "tool", event.output)),
            },
            onError: { target: "#chat.idle", actions: { type: "notice", params: "The tool has failed." } },
          },
        },
      },
    },
  },
});

export const chat = actorKind("chat", machine, {
  // The messages have the text already, so the history keeps only each event's type.
  history: { redact: () => null },
  // In a deploy, an answer may finish on the old replica instead of starting again.
  finishTimeoutMs: 5_000,
});
