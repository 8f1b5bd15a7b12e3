/** The processes of other products in one measurement. */
import { together } from "../harness/child-process.js";
import type { GraphileSettings } from "../peers/job-queues.js";
import { installPeers } from "../peers/moleculer.js";
import type { Stage } from "./fleet.js";
import { forkRemote } from "./remote.js";
import type { RunsJobs, RunsWorkflows } from "./throughput.js";

export interface PeerSettings extends Omit<GraphileSettings, "job"> {
  readonly peer: "DBOS" | "pg-boss" | "Graphile Worker";
}

/** DBOS runs only workflows, and the others only jobs. */
type Peer = RunsWorkflows & RunsJobs;

const PROGRAM = new URL("peer-process.ts", import.meta.url);

export class Peers implements AsyncDisposable {
  readonly #connectionString: string;
  readonly #processes: AsyncDisposable[] = [];

  constructor({ connectionString }: Stage) {
    this.#connectionString = connectionString;
  }

  /** One after the other, because the first one creates the tables. */
  async startPair(settings: PeerSettings): Promise<readonly Peer[]> {
    await installPeers();
    return [await this.#start(settings), await this.#start(settings)];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await together(...this.#processes)[Symbol.asyncDispose]();
  }

  async #start(settings: PeerSettings): Promise<Peer> {
    const started = await forkRemote<Peer>(PROGRAM, { ...settings, connectionString: this.#connectionString });
    this.#processes.push(started);
    return started;
  }
}
