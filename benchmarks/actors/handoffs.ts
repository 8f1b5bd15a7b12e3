/** An actor that invokes a task, from its event to the applied result, and a queued workflow of DBOS as its peer. */
import { setup } from "xstate";
import { actorKind, fromTask, operation, startApp, task } from "fractal-tree/app";
import type { Reading } from "../harness/bench.js";
import { openDbosQueue } from "../peers/workflow-engines.js";
import type { Role } from "./kit.js";
import { actorIds, type Load, type Send, sendEvents } from "./load.js";

export interface HandoffsInput {
  readonly connectionString: string;
  readonly inFlight: number;
}

const render = task("render", operation<void, number>());

export async function handoffs({ connectionString, inFlight }: HandoffsInput): Promise<Role<Load>> {
  const waiting = new Map<string, () => void>();
  const machine = setup({
    types: { context: {} as { id: string }, input: {} as { id: string } },
    actors: { render: fromTask(render) },
    // An action runs after the commit of its step.
    actions: { applied: ({ context }) => waiting.get(context.id)?.() },
  }).createMachine({
    context: ({ input }) => input,
    initial: "idle",
    states: {
      idle: { on: { render: "rendering" } },
      rendering: { invoke: { src: "render", onDone: { target: "idle", actions: "applied" } } },
    },
  });
  const kind = actorKind("document", machine);
  const app = await startApp({ name: "press", storage: connectionString, schema: "handoffs", actors: [kind] });
  await app.tasks.work(
    render.handler(() => 1),
    { slots: inFlight },
  );
  const documents = app.actors.of(kind);
  await Promise.all(actorIds(inFlight).map((id) => documents.create(id, { id })));
  const send: Send = (id, idempotencyKey) =>
    Promise.all([
      new Promise<void>((resolve) => waiting.set(id, resolve)),
      documents.send(id, { type: "render" }, { idempotencyKey }),
    ]);
  return { answer: (load) => rateOf(send, load), [Symbol.asyncDispose]: () => app.stop() };
}

export async function dbosQueue({ connectionString }: HandoffsInput): Promise<Role<Load>> {
  const queue = await openDbosQueue(connectionString);
  return {
    answer: (load) => rateOf((_id, key) => queue.run(key), load),
    [Symbol.asyncDispose]: () => queue[Symbol.asyncDispose](),
  };
}

async function rateOf(send: Send, load: Load): Promise<Reading[]> {
  const { events, ms } = await sendEvents(send, load);
  return [
    { case: `${load.inFlight} in flight, to the applied result`, unit: "results/s", value: (1_000 * events) / ms },
  ];
}
