/** The replicas of one measurement, as an application of their own on the benchmark's servers. */
import type { Postgres } from "../../test/support/servers/postgres.js";
import type { BenchOptions } from "../harness/bench.js";
import { forkRemote, type Remote } from "./remote.js";
import { openReplica, type Replica } from "./replica.js";
import type { ShopSettings } from "./shop.js";

/** What the parts of the benchmark share. */
export interface Stage extends BenchOptions {
  readonly isSmoke: boolean;
  readonly postgres: Postgres;
  readonly connectionString: string;
  readonly natsUrl: string;
}

/** "NATS" stores in PostgreSQL too. */
export type SetUp = "PostgreSQL" | "NATS" | "JetStream" | { readonly folder: string };

type Settings = Partial<ShopSettings>;

const PROGRAM = new URL("replica-process.ts", import.meta.url);
let applications = 0;

export class Fleet implements AsyncDisposable {
  readonly name = `shop${++applications}`;
  readonly #stage: Stage;
  readonly #settings: Omit<ShopSettings, "id">;
  readonly #starts: Promise<Remote<Replica>>[] = [];

  constructor(stage: Stage, setUp: SetUp, settings: Settings = {}) {
    this.#stage = stage;
    this.#settings = { name: this.name, ...storageOf(stage, setUp, this.name), ...settings };
  }

  /** Starts a replica in a process of its own. */
  fork(settings: Settings = {}, isInContainer = false): Promise<Remote<Replica>> {
    return this.#add(settings, (all) => forkRemote<Replica>(PROGRAM, all, isInContainer));
  }

  /** As `fork`, but a smoke run keeps the replica in this process, which is much cheaper. */
  start(settings: Settings = {}): Promise<Remote<Replica>> {
    return this.#stage.isSmoke ? this.#add(settings, openHere) : this.fork(settings);
  }

  startMany(count: number): Promise<Remote<Replica>[]> {
    return Promise.all(Array.from({ length: count }, () => this.start()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#starts.map(async (start) => (await start)[Symbol.asyncDispose]()));
  }

  #add(settings: Settings, open: (all: ShopSettings) => Promise<Remote<Replica>>): Promise<Remote<Replica>> {
    const start = open({ id: `r${this.#starts.length}`, ...this.#settings, ...settings });
    this.#starts.push(start);
    return start;
  }
}

function storageOf(stage: Stage, setUp: SetUp, schema: string): Pick<ShopSettings, "storage" | "nats" | "schema"> {
  if (typeof setUp === "object") return { storage: `file:${setUp.folder}` };
  if (setUp === "JetStream") return { storage: "jetstream", nats: stage.natsUrl };
  return { storage: stage.connectionString, schema, ...(setUp === "NATS" && { nats: stage.natsUrl }) };
}

async function openHere(settings: ShopSettings): Promise<Remote<Replica>> {
  const replica = await openReplica(settings);
  return { ...replica, [Symbol.asyncDispose]: () => replica.stop(200) };
}
