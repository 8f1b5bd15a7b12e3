/** The replicas of the application's chaos run, and the faults that can be injected into them. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { within } from "../../support/within.js";
import { nextMessage } from "../actors/fleet.js";
import { readJournals } from "../process-journal.js";
import { type AppEvent, recordsOf } from "./records.js";
import type { Command, ReplicaSettings } from "./replica.js";

export interface FleetOptions extends Omit<ReplicaSettings, "id"> {
  /** Folder of the compiled programs. */
  readonly programs: string;
  readonly random: () => number;
}

export type Victim = "root" | "standby";

interface Replica {
  readonly id: string;
  readonly child: ChildProcess;
}

const REPLICAS = 3;
/** How long a start, a stop or an answer may take, in milliseconds. */
const PATIENCE_MS = 120_000;
const RESTART_MAX_MS = 4_000;

/** Each fault resolves when all replicas run again. A method rejects if a wait reaches its limit. */
export class Fleet implements Disposable {
  /** Replicas that have ended by themselves, or not in order. */
  readonly errors: string[] = [];
  readonly #options: FleetOptions;
  readonly #children = new Set<ChildProcess>();
  /** The oldest first. */
  #replicas: readonly Replica[] = [];
  #count = 0;
  readonly #killAll = (): void => this.#children.forEach((child) => child.kill("SIGKILL"));

  constructor(options: FleetOptions) {
    this.#options = options;
    process.once("exit", this.#killAll);
  }

  async start(): Promise<void> {
    await Promise.all(Array.from({ length: REPLICAS }, () => this.#start()));
    await this.askOne("createActors");
    await this.askAll("startLoad");
  }

  async askAll(command: Command): Promise<void> {
    await Promise.all(this.#replicas.map((replica) => ask(replica, command)));
  }

  askOne(command: Command): Promise<unknown> {
    return ask(this.#replicas[0] as Replica, command);
  }

  async kill(victim: Victim): Promise<void> {
    await this.#end(this.#find(victim), "SIGKILL");
    await sleep(this.#options.random() * RESTART_MAX_MS);
    await ask(await this.#start(), "startLoad");
  }

  /** Two of three freezes outlast the replica's leases. */
  async freeze(victim: Victim): Promise<void> {
    const { child } = this.#find(victim);
    child.kill("SIGSTOP");
    await sleep((0.5 + 1.5 * this.#options.random()) * this.#options.failoverMs);
    child.kill("SIGCONT");
  }

  async deploy(): Promise<void> {
    for (const old of this.#replicas) {
      await ask(await this.#start(), "startLoad");
      await this.#end(old, "SIGTERM");
    }
  }

  [Symbol.dispose](): void {
    process.off("exit", this.#killAll);
    this.#killAll();
  }

  /** While the root is being elected, any replica stands in for it. */
  #find(victim: Victim): Replica {
    const logged = recordsOf(readJournals<AppEvent>(this.#options.folder), "logged");
    const root = logged.findLast(({ event }) => event === "app.leading")?.process;
    const matching = this.#replicas.filter(({ id }) => (id === root) === (victim === "root"));
    const choice = matching.length > 0 ? matching : this.#replicas;
    return choice[Math.floor(this.#options.random() * choice.length)] as Replica;
  }

  async #start(): Promise<Replica> {
    const { programs, storage, failoverMs, folder } = this.#options;
    const id = `r${++this.#count}`;
    const settings: ReplicaSettings = { id, storage, failoverMs, folder };
    const child = fork(join(programs, "test/chaos/app/replica.js"), [JSON.stringify(settings)], { execArgv: [] });
    this.#children.add(child);
    child.once("exit", (code) => {
      this.#children.delete(child);
      if (code !== null && code !== 0) this.errors.push(`${id} ended with the exit code ${code}`);
    });
    await within(PATIENCE_MS, `the start of ${id}`, nextMessage(child, "replica"));
    const replica = { id, child };
    this.#replicas = [...this.#replicas, replica];
    return replica;
  }

  async #end(replica: Replica, signal: NodeJS.Signals): Promise<void> {
    const { id, child } = replica;
    this.#replicas = this.#replicas.filter((each) => each !== replica);
    if (child.kill(signal)) await within(PATIENCE_MS, `the end of ${id} after ${signal}`, once(child, "exit"));
  }
}

async function ask({ id, child }: Replica, command: Command): Promise<unknown> {
  const answer = nextMessage<{ readonly value: unknown }>(child, "replica");
  child.send(command, () => {});
  return (await within(PATIENCE_MS, `${command} at ${id}`, answer)).value;
}
