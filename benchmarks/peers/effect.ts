/** Effect as a peer: the part of its types that the benchmarks use, because the package is absent until it is installed. */
import { requirePeer } from "./moleculer.js";

/** A computation that gives an `A` when a runtime runs it. */
export interface Effect<A> {
  readonly "~result"?: A;
}

interface Runtime {
  runPromise<A>(effect: Effect<A>): Promise<A>;
  dispose(): Promise<void>;
}

interface Entity<Client> {
  /** Gives a function that returns the client of the entity with an id. */
  readonly client: Effect<(id: string) => Client>;
  toLayer(handlers: Effect<object>): object;
}

interface Core {
  readonly Effect: {
    sync<A>(compute: () => A): Effect<A>;
    forEach<A, B>(
      items: readonly A[],
      each: (item: A) => Effect<B>,
      options?: { readonly concurrency: "unbounded" },
    ): Effect<readonly B[]>;
  };
  readonly Layer: {
    succeed(key: object, value: unknown): object;
    provide(layer: object, dependencies: object | readonly object[]): object;
    provideMerge(layer: object, dependencies: object): object;
  };
  readonly ManagedRuntime: { make(layer: object): Runtime };
  readonly References: { readonly TracerEnabled: object };
  readonly Schema: { readonly Number: object };
}

interface Cluster {
  readonly Entity: { make<Client>(type: string, requests: readonly object[]): Entity<Client> };
  readonly MessageStorage: { readonly layerMemory: object };
  readonly RunnerHealth: { readonly layerNoop: object };
  readonly Runners: { readonly layerNoop: object };
  readonly RunnerStorage: { readonly layerMemory: object };
  readonly Sharding: { readonly layer: object };
  readonly ShardingConfig: { layer(options: object): object };
}

interface Requests {
  readonly Rpc: { make(tag: string, schemas: { readonly payload?: object; readonly success?: object }): object };
}

export type EffectModules = Core & Cluster & Requests;

export function loadEffect(): EffectModules {
  return {
    ...(requirePeer("effect") as Core),
    ...(requirePeer("effect/cluster") as Cluster),
    ...(requirePeer("effect/rpc") as Requests),
  };
}

/**
 * Returns the layer of a cluster with one runner, which keeps everything in memory and opens no socket. It has the same
 * services as Effect's `TestRunner`, which accepts no `config`.
 */
export function clusterInMemory(effect: EffectModules, config: object): object {
  const { Layer, MessageStorage, RunnerHealth, Runners, RunnerStorage, Sharding, ShardingConfig } = effect;
  const withRunners = Layer.provideMerge(Sharding.layer, Runners.layerNoop);
  const withStorage = Layer.provideMerge(withRunners, MessageStorage.layerMemory);
  const withMembers = Layer.provide(withStorage, [RunnerStorage.layerMemory, RunnerHealth.layerNoop]);
  return Layer.provide(withMembers, ShardingConfig.layer(config));
}
