/** The storage that the replicas of one run share, and `startApp` on that storage and a simulated network. */
import type { ActorState } from "../../../src/actors.js";
import type { App, AppOptions } from "../../../src/app.js";
import { actorsWithPosts } from "../../../src/testing/app/memory-posts.js";
import type { SimulatedHost, SimulatedWorld } from "../../../src/testing/index.js";
import { SlowStorage } from "../releases/slow-storage.js";
import type { Library } from "./library.js";
import type { Program } from "./program.js";
import { QueuedSignals } from "./signal-queue.js";

/** What `startApp` derives from the default `failoverMs`. */
const SILENCE_MS = 3_000;
/** Fewer than the default, because idle shards take most of a run's time. */
const SHARDS = 2;

export class Storage {
  readonly signals = new QueuedSignals();
  readonly #api: Library;
  readonly #logs: SlowStorage;
  /** Null if the actors are in the log. */
  readonly #tables: ActorState | null;

  constructor(api: Library, { clock }: SimulatedWorld, { storage, commitMs }: Pick<Program, "storage" | "commitMs">) {
    this.#api = api;
    this.#logs = new SlowStorage(api.memoryLog({ clock }));
    this.#logs.commitMs = commitMs;
    this.#tables = storage === "tables" ? actorsWithPosts(clock) : null;
  }

  /** Starts a replica at the path `shop.replicas.HOST`. */
  startApp({ name, clock, transport }: SimulatedHost, options: Partial<AppOptions>): Promise<App> {
    const api = this.#api;
    const tables = this.#tables;
    const address = tables === null ? { storage: "jetstream", nats: "simulated" } : { storage: "postgres://simulated" };
    api.markAsOwn(transport);
    return api.startReplica({ ...options, ...address, name: "shop", clock }, async (resolved, closers) => {
      // The usual path has a random ending, which no seed determines.
      Object.assign(resolved, { path: `shop.replicas.${name}` });
      const log = { ...this.#logs.logOf(clock), silenceMs: SILENCE_MS };
      const shared = { transport, log, workflows: undefined };
      if (tables === null) return { ...shared, actors: closers.add(api.logActors(log, { shards: SHARDS })) };
      return { ...shared, actors: tables, workflowsInStore: (node) => this.signals.attachTo(api.storeState(node)) };
    });
  }
}
