/** Shards on a state in memory, in virtual time, with a storage whose commits a test can hold back or fail. */
import { onTestFinished } from "vitest";
import { shardOf } from "../../../machines/actors/placement.js";
import type { ActorKind } from "../../../src/actors/kind/actor-kind.js";
import type { ActorDeadLetter } from "../../../src/actors/kind/views.js";
import { toDeadLetter } from "../../../src/actors/shard/messages/messages.js";
import type { MessageBatch, PostSource, ShardLimits, StepReport } from "../../../src/actors/shard/ports.js";
import { Shard } from "../../../src/actors/shard/shard.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import type { Commit, CommitOutcome, KindStore, MessageQuery, ShardStore } from "../../../src/actors/state/state.js";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";

type Commits = (commit: Commit, store: ShardStore) => Promise<CommitOutcome>;
type Deliveries = (batch: MessageBatch, receiver: Shard) => Promise<number>;

export class Rig {
  readonly clock = new SimulatedClock();
  readonly state = memoryActors();
  readonly steps: StepReport[] = [];
  readonly incidents: string[] = [];
  readonly logs: { readonly event?: string; readonly action?: string }[] = [];
  readonly commits: Commit[] = [];
  reads = 0;
  /** For the shards that start later. */
  posts: PostSource | undefined;
  commit: Commits = (commit, store) => store.commit(commit);
  deliver: Deliveries = (batch, receiver) => receiver.receive(batch);
  messages = (query: MessageQuery, store: ShardStore): ReturnType<ShardStore["messages"]> => store.messages(query);
  readonly #shards = new Map<string, Shard[]>();
  #seed = 1;

  constructor() {
    onTestFinished(() => [...this.#shards.values()].flat().forEach((shard) => shard.abort("the test has ended")));
  }

  /** Claims the kind's only shard, which fences its previous owner. */
  async host(kind: ActorKind, limits: ShardLimits = {}): Promise<Shard> {
    return (await this.hostShards(kind, 1, limits))[0] as Shard;
  }

  async hostShards(kind: ActorKind, count: number, limits: ShardLimits = {}): Promise<readonly Shard[]> {
    const store = await this.state.open(kind.name, { shards: count });
    const shards: Shard[] = [];
    for (let shard = 0; shard < count; shard++) shards.push(this.#start(kind, store, await store.claim(shard), limits));
    this.#shards.set(kind.name, shards);
    return shards;
  }

  /** Lets virtual time pass until the promise settles. */
  async run<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const settle = (): void => void (isSettled = true);
    promise.then(settle, settle);
    if (!(await this.clock.runUntil(() => isSettled, { withinMs: 60_000 }))) throw new Error("it did not settle");
    return promise;
  }

  /** Holds back all commits until the returned function is called. */
  hold(): () => void {
    let release = (): void => {};
    const released = new Promise<void>((resolve) => (release = resolve));
    this.commit = (commit, store) => released.then(() => store.commit(commit));
    return release;
  }

  store(kind: ActorKind): Promise<KindStore> {
    return this.state.open(kind.name);
  }

  async deadLetters(kind: ActorKind): Promise<readonly ActorDeadLetter[]> {
    return (await (await this.store(kind)).deadLetters({ limit: 100 })).map(toDeadLetter);
  }

  #start(kind: ActorKind, { valueBytesMax }: KindStore, store: ShardStore, limits: ShardLimits): Shard {
    const log = (fields: object): void => void this.logs.push(fields);
    const owners = (name: string): readonly Shard[] => {
      const shards = this.#shards.get(name);
      if (shards === undefined) throw new Error(`no node hosts ${name}`);
      return shards;
    };
    return new Shard({
      ...limits,
      kind,
      store: this.#watched(store),
      valueBytesMax,
      posts: this.posts,
      clock: this.clock,
      random: () => (this.#seed = (this.#seed * 48_271) % 2_147_483_647) / 2_147_483_647,
      logger: { debug: log, info: log, warn: log, error: log },
      observer: { step: (step) => this.steps.push(step), incident: (text) => this.incidents.push(text) },
      handoffs: () => {
        throw new Error("this host runs no tasks or workflows");
      },
      messages: {
        shardOf: async (name, id) => shardOf(id, owners(name).length),
        deliver: (name, shard, batch) => this.deliver(batch, owners(name)[shard] as Shard),
      },
    });
  }

  #watched(store: ShardStore): ShardStore {
    const read = <Value>(value: Value): Value => (this.reads++, value);
    const { shard, token, counters, outboxQueues, ended } = store;
    return {
      shard,
      token,
      counters,
      outboxQueues,
      ended,
      load: (ids, keys) => read(store.load(ids, keys)),
      wakeTimes: (query) => read(store.wakeTimes(query)),
      messages: (query) => read(this.messages(query, store)),
      expire: (nowMs) => store.expire(nowMs),
      release: () => store.release(),
      commit: (commit) => (this.commits.push(commit), this.commit(commit, store)),
    };
  }
}
