/** The round trips of each main operation. The root, the caller and the worker are three replicas. */
import { randomBytes, randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { type App, operation, task } from "fractal-tree/app";
import { ADD } from "../actors/order.js";
import { Relay } from "../app/relay.js";
import { chain, order } from "../app/shop.js";
import { CHAIN } from "../app/throughput.js";
import type { Reading } from "../harness/bench.js";
import { Replicas } from "./replicas.js";
import { roundTrips, shortestMs, type Stage, steadyMs } from "./stage.js";

interface Scene {
  readonly caller: App;
  /** It has the actors, the workflow and the task's handler. */
  readonly worker: App;
  /** Emits a task's input when its handler starts. */
  readonly starts: EventEmitter;
}

interface Operation {
  /** What any design needs that commits before it answers, and keeps an actor at one replica. */
  readonly minimum: number;
  readonly isSteady?: true;
  readonly run: (scene: Scene) => Promise<unknown>;
}

const echo = task("echo", operation<string, string>());
const WARM_UPS = 15;
const ACTOR = "first";

/** By the name of the row, which also selects it as a part. */
export const OPERATIONS: Readonly<Record<string, Operation>> = {
  "own-event": { minimum: 1, run: ({ worker }) => worker.actors.of(order).send(ACTOR, ADD) },
  event: { minimum: 3, run: ({ caller }) => caller.actors.of(order).send(ACTOR, ADD) },
  "new-actor": { minimum: 3, run: ({ caller }) => caller.actors.of(order).create(randomUUID()) },
  steps: { minimum: 11, run: ({ worker }) => worker.workflows.run(chain.name) },
  put: { minimum: 1, run: ({ caller }) => caller.store.put("open", true) },
  lock: { minimum: 2, run: async ({ caller }) => (await caller.locks.acquire("till")).release() },
  create: { minimum: 1, run: ({ caller }) => caller.tasks.create(echo, "") },
  "create-with-id": { minimum: 1, run: ({ caller }) => caller.tasks.create(echo, "", { id: randomUUID() }) },
  handler: { minimum: 1, run: (scene) => untilHandler(scene, 200) },
  "handler-10kB": { minimum: 1, run: (scene) => untilHandler(scene, 10_000) },
  result: { minimum: 2, run: (scene) => untilResult(scene, 200) },
  "result-10kB": { minimum: 2, run: (scene) => untilResult(scene, 10_000) },
  "steady-put": { minimum: 1, isSteady: true, run: ({ caller }) => caller.store.put("open", true) },
  "steady-create": { minimum: 1, isSteady: true, run: ({ caller }) => caller.tasks.create(echo, "") },
};

function randomText(bytes: number): string {
  return randomBytes(bytes / 2).toString("hex");
}

function untilHandler({ caller, starts }: Scene, bytes: number): Promise<unknown> {
  const input = randomText(bytes);
  return Promise.all([once(starts, input), caller.tasks.create(echo, input)]);
}

async function untilResult({ caller }: Scene, bytes: number): Promise<string> {
  const { result } = await caller.tasks.create(echo, randomText(bytes));
  return await result;
}

export async function measureOperations(stage: Stage, names: readonly string[], hasNats: boolean): Promise<Reading[]> {
  const operations = Object.entries(OPERATIONS).filter(([name]) => names.includes(name));
  if (operations.length === 0) return [];
  await using database = await Relay.start(stage.postgres);
  await using nats = await Relay.toNats(stage.natsUrl);
  await using replicas = new Replicas();
  const servers = { storage: database.connectionString, ...(hasNats && { nats: nats.natsUrl }) };
  const scene = await startScene(replicas, servers);
  for (let left = stage.isSmoke ? 0 : WARM_UPS; left > 0; left--) {
    for (const [, { run }] of operations) await run(scene);
  }
  database.roundTripMs = stage.sampling.roundTripMs;
  nats.roundTripMs = stage.sampling.roundTripMs;
  const readings: Reading[] = [];
  for (const [name, { run, isSteady }] of operations) {
    const time = isSteady ? steadyMs : shortestMs;
    readings.push(roundTrips(name, await time(() => run(scene), stage.sampling), stage.sampling));
  }
  return readings;
}

async function startScene(replicas: Replicas, servers: { readonly storage: string }): Promise<Scene> {
  const starts = new EventEmitter();
  await replicas.start(servers);
  const worker = await replicas.start({
    ...servers,
    actors: [order],
    tasks: echo.handler(({ input }) => {
      starts.emit(input);
      return input;
    }),
    workflows: { definitions: [chain], executors: Object.fromEntries(CHAIN.map((step) => [step, () => 1])) },
  });
  await worker.actors.of(order).create(ACTOR);
  return { caller: await replicas.start(servers), worker, starts };
}
