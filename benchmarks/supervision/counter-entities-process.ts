/** A process of the part `effect`: each counter of `counters.ts` is an entity of Effect's cluster. */
import { programInput, reportToParent } from "../harness/child-process.js";
import { clusterInMemory, type Effect as Computation, loadEffect } from "../peers/effect.js";
import { type Counters, measureCounters } from "./counters.js";

export interface EntitiesInput {
  readonly count: number;
  /** Turns off tracing, and the encoding of requests to local entities. */
  readonly isTuned: boolean;
}

interface Amount {
  readonly amount: number;
}

interface CounterClient {
  Add(payload: Amount, options: { readonly discard: true }): Computation<void>;
  Total(): Computation<number>;
}

/** An entity that is evicted loses its total, so neither a long run nor a large one may evict or reject any. */
const LIMITS = { entityMaxIdleTime: "1 hour", maxResidentEntities: "unbounded" };

const { count, isTuned } = programInput() as EntitiesInput;
const effect = loadEffect();
const { Effect, Entity, Layer, ManagedRuntime, References, Rpc, Schema } = effect;

const Counter = Entity.make<CounterClient>("Counter", [
  Rpc.make("Add", { payload: { amount: Schema.Number } }),
  Rpc.make("Total", { success: Schema.Number }),
]);

function createHandlers(onAdded: () => void): object {
  let total = 0;
  return {
    Add: ({ payload }: { readonly payload: Amount }) =>
      Effect.sync(() => {
        total += payload.amount;
        onAdded();
      }),
    Total: () => Effect.sync(() => total),
  };
}

function clusterLayer(): object {
  if (!isTuned) return clusterInMemory(effect, LIMITS);
  const cluster = clusterInMemory(effect, { ...LIMITS, simulateRemoteSerialization: false });
  return Layer.provideMerge(cluster, Layer.succeed(References.TracerEnabled, false));
}

/** Each batch is one computation, as in a program written with Effect, so no request pays for a `runPromise`. */
async function openEntities(ids: readonly string[], onAdded: () => void): Promise<Counters> {
  const entities = Counter.toLayer(Effect.sync(() => createHandlers(onAdded)));
  const runtime = ManagedRuntime.make(Layer.provideMerge(entities, clusterLayer()));
  const createClient = await runtime.runPromise(Counter.client);
  // A request waits until the runner has acquired its shards, which is no part of an entity's start.
  await runtime.runPromise(createClient("probe").Total());
  const clients = new Map(ids.map((id) => [id, createClient(id)]));
  const clientOf = (id: string): CounterClient => clients.get(id) ?? createClient(id);
  const totalOf = (id: string): Computation<number> => clientOf(id).Total();
  return {
    start: () => runtime.runPromise(Effect.forEach(ids, totalOf, { concurrency: "unbounded" })),
    add: (additions) =>
      runtime.runPromise(
        Effect.forEach(additions, ({ id, amount }) => clientOf(id).Add({ amount }, { discard: true })),
      ),
    totals: () => runtime.runPromise(Effect.forEach(ids, totalOf)),
    [Symbol.asyncDispose]: () => runtime.dispose(),
  };
}

reportToParent(await measureCounters(openEntities, count));
