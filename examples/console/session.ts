// The machine of one connection. The program runs only while the machine is in the state `running`.
import { nodeOf, streamCall } from "fractal-tree";
import { liveKind } from "fractal-tree/app";
import { fromPromise, setup } from "xstate";
import { program, WORKERS } from "./contract.js";

export type Status = "started" | "finished" | "failed" | "stopped";
export type Frame = { readonly line: string } | { readonly status: Status };

interface Client {
  /** Resolves when the connection can take the next frame. */
  send(frame: Frame): Promise<void>;
}

interface Connection {
  readonly client: Client;
}

// Lines go straight to the client, because events could not slow the program.
const output = fromPromise<void, Client>(async ({ input: client, system, signal }) => {
  for await (const line of streamCall(nodeOf(system), WORKERS, program.run, undefined, { signal })) {
    await client.send({ line });
  }
});

export const machine = setup({
  types: { input: {} as Connection, context: {} as Connection, events: {} as { type: "start" } | { type: "stop" } },
  actors: { output },
  actions: { tell: ({ context }, status: Status) => void context.client.send({ status }) },
}).createMachine({
  context: ({ input }) => input,
  initial: "idle",
  states: {
    idle: { on: { start: "running" } },
    running: {
      entry: { type: "tell", params: "started" },
      invoke: {
        src: "output",
        input: ({ context }) => context.client,
        onDone: { target: "idle", actions: { type: "tell", params: "finished" } },
        onError: { target: "idle", actions: { type: "tell", params: "failed" } },
      },
      on: { stop: { target: "idle", actions: { type: "tell", params: "stopped" } } },
    },
  },
});

export const session = liveKind("session", machine, { publicContext: () => ({}) });
