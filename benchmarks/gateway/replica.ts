/** A replica with a gateway, and what the benchmark can ask of it. */
import { randomBytes } from "node:crypto";
import { actorKind, startApp } from "fractal-tree/app";
import { actorGateway, expose } from "fractal-tree/gateway";
import { assign, fromCallback, fromPromise, setup } from "xstate";
import { listen } from "../../src/operations/dashboard/listen.js";
import { heapBytes } from "../harness/heap.js";
import { type Burst, type Chunk, MARK, produce } from "./chunks.js";

export interface ReplicaSettings {
  readonly storage: string;
  readonly schema?: string;
  readonly nats?: string;
  /** Without it, the replica only serves browsers. */
  readonly isHost: boolean;
}

/** `stream` emits the tokens. `commit` sends each to the machine, as an application without streams must. */
export type Way = "stream" | "commit";

type Ask = { readonly type: Way } & Burst;

const machine = setup({
  types: {
    input: {} as { readonly bytes: number },
    context: {} as { readonly earlier: string; readonly answer: string },
    events: {} as Ask | Chunk | { readonly type: "end" },
  },
  actors: {
    stream: fromPromise<string, Burst, Chunk>(({ input, emit }) => produce(input, emit)),
    commit: fromCallback<Chunk, Burst>(({ input, sendBack }) => {
      void produce(input, sendBack).then(() => sendBack({ type: "end" }));
    }),
  },
}).createMachine({
  // Random text, because PostgreSQL compresses large values.
  context: ({ input }) => ({ earlier: randomBytes(input.bytes).toString("base64").slice(0, input.bytes), answer: "" }),
  initial: "waiting",
  on: { stream: ".streaming", commit: ".committing" },
  states: {
    waiting: {},
    streaming: {
      invoke: {
        src: "stream",
        input: ({ event }) => event as Ask,
        onDone: { target: "answered", actions: assign({ answer: ({ event }) => event.output }) },
      },
    },
    committing: {
      invoke: { src: "commit", input: ({ event }) => event as Ask },
      on: {
        token: { actions: assign({ answer: ({ context, event }) => context.answer + event.text.replace(MARK, "") }) },
        end: "answered",
      },
    },
    answered: {},
  },
});

/** Idle actors leave the memory before the idle connections are measured. */
const chat = actorKind("chat", machine, { idleMs: 1_000 });

export type Replica = Awaited<ReturnType<typeof openReplica>>;

export async function openReplica({ isHost, ...settings }: ReplicaSettings) {
  const app = await startApp({ name: "chat", ...settings, actors: isHost ? [chat] : [] });
  const chats = app.actors.of(chat);
  const gateway = actorGateway(app, {
    authenticate: ({ headers }) => headers.get("authorization"),
    recheckMs: 15_000,
    // The readers do not connect again.
    streamAgeMaxMs: 3_600_000,
    kinds: [
      expose(chat, {
        allow: () => true,
        context: ({ context }) => context,
        emits: ["token"],
      }),
    ],
  });
  const server = await listen(gateway.node);
  return {
    url: async () => server.url,
    create: async (ids: readonly string[], bytes: number): Promise<void> => {
      for (let from = 0; from < ids.length; from += 250)
        await Promise.all(ids.slice(from, from + 250).map((id) => chats.create(id, { bytes })));
    },
    ask: async (id: string, burst: Burst, type: Way = "stream"): Promise<void> => {
      await chats.send(id, { type, ...burst });
    },
    heapBytes: async () => heapBytes(),
    stop: async (): Promise<void> => {
      await server.close();
      await app.stop({ timeoutMs: 200 });
    },
  };
}
