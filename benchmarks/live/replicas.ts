/** The replicas of one application. */
import { forkRemote, type Remote } from "../app/remote.js";
import { together } from "../harness/child-process.js";
import { openReplica, type Replica, type ReplicaSettings } from "./replica.js";

const PROGRAM = new URL("replica-process.ts", import.meta.url);
let applications = 0;

export interface Stage {
  readonly storage: string;
  /** A smoke run keeps its replicas in this process, which is much cheaper. Otherwise each has its own. */
  readonly isSmoke: boolean;
}

export class Replicas implements AsyncDisposable {
  readonly #name = `live${++applications}`;
  readonly #stage: Stage;
  readonly #started: Remote<Replica>[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** The first replica is the root. */
  async start(place: string): Promise<Replica> {
    const { storage, isSmoke } = this.#stage;
    const settings: ReplicaSettings = { name: this.#name, storage, place };
    const replica = await (isSmoke ? openHere(settings) : forkRemote<Replica>(PROGRAM, settings));
    const isFirst = this.#started.push(replica) === 1;
    if ((await replica.isRoot()) !== isFirst) throw new Error("the first replica is not the root");
    return replica;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await together(...this.#started)[Symbol.asyncDispose]();
  }
}

async function openHere(settings: ReplicaSettings): Promise<Remote<Replica>> {
  const replica = await openReplica(settings);
  return { ...replica, [Symbol.asyncDispose]: replica.stop };
}

export async function cpuMsOf(replicas: readonly Pick<Replica, "cpuMs">[]): Promise<number> {
  const each = await Promise.all(replicas.map((replica) => replica.cpuMs()));
  return each.reduce((sum, ms) => sum + ms, 0);
}
