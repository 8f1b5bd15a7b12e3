/** The askers of a part in `asks.ts`, with their receiver unless it is remote; or the remote receiver. */
import { EventEmitter, once } from "node:events";
import { serveParent } from "../app/remote.js";
import { load } from "../builds/modules.js";
import { programInput } from "../harness/child-process.js";
import type { Askers, Questions, Style } from "./asks.js";
import { measurable, type ProcessSettings } from "./measurable.js";

type Settings = ProcessSettings & { readonly questions: Questions; readonly style: Style };

const RECEIVER = "app.receiver";

const { name, folder, servers, questions, style } = programInput() as Settings;
const { assign, createMachine } = await load(folder, "xstate");
const { ask, createNode, machineAt, nodeOf, reply, sendToNode } = await load(folder, "fractal-tree");
const { connectNats } = await load(folder, "fractal-tree/nats");
const outcomes = new EventEmitter();

const doubler = createMachine({
  types: {} as { events: { type: "double"; number: number; replyTo: string } },
  on: {
    double: {
      actions:
        style === "ask"
          ? reply(
              ({ event }) => event.replyTo,
              ({ event }) => 2 * event.number,
            )
          : sendToNode(
              ({ event }) => event.replyTo,
              ({ event }) => ({ type: "doubled", output: 2 * event.number }),
            ),
    },
  },
});

/** The two events have no timer, so this is the least that a question can cost. */
const asker = createMachine({
  types: {} as { context: { number: number } },
  context: { number: 0 },
  initial: "idle",
  states: {
    idle: { on: { go: { target: "asking", actions: assign({ number: 0 }) } } },
    asking:
      style === "ask"
        ? {
            invoke: {
              src: ask(RECEIVER),
              input: ({ context }) => ({ event: { type: "double", number: context.number } }),
              onDone: "checking",
              onError: "failed",
            },
          }
        : {
            entry: sendToNode(RECEIVER, ({ context, system }) => ({
              type: "double",
              number: context.number,
              replyTo: nodeOf(system).path,
            })),
            on: { doubled: "checking" },
          },
    checking: {
      always: [
        { guard: ({ context, event }) => event.output !== 2 * context.number, target: "failed" },
        {
          guard: ({ context }) => context.number + 1 < questions.rounds,
          target: "asking",
          actions: assign({ number: ({ context }) => context.number + 1 }),
        },
        { target: "idle", actions: ({ system }) => void outcomes.emit(nodeOf(system).path) },
      ],
    },
    failed: { entry: () => void outcomes.emit("error", new Error("a question got no answer, or a wrong one")) },
  },
});

const common = { transport: await connectNats({ servers, tree: "bench" }), logger: "error" } as const;
if (name === "askers") {
  const ids = Array.from({ length: questions.askers }, (_, index) => `a${index}`);
  const receiver = questions.isRemote
    ? { id: "receiver", remote: true as const }
    : { id: "receiver", machine: doubler };
  const root = createNode({
    ...common,
    path: "app",
    children: [receiver, ...ids.map((id) => ({ id, machine: asker }))],
  });
  const run = (path: string): Promise<unknown> =>
    Promise.all([once(outcomes, path), machineAt(root, path).send({ type: "go" })]);
  const askAll = async (): Promise<void> => {
    await root.until("SYNCHRONIZED");
    await Promise.all(ids.map((id) => run(`app.${id}`)));
  };
  outcomes.setMaxListeners(ids.length);
  await root.start();
  serveParent({ ...measurable(name), askAll } satisfies Askers);
} else {
  const node = createNode({ ...common, path: RECEIVER, machine: doubler });
  await node.start();
  await node.until("SYNCHRONIZED");
  serveParent(measurable(name));
}
