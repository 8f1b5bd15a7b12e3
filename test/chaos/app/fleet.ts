/** The replicas of the application's chaos run. They start one at a time, so the records tell which started last. */
import { type ChildProcess, spawn, type SpawnOptions } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { underHostName } from "../../support/servers/containers.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { within } from "../../support/within.js";
import { type ProcessJournal, readJournals } from "../process-journal.js";
import { type Network, REPLICA_HOSTS } from "./network.js";
import { between, measuresWaits, pick, type Random, type Release, RELEASES, type Role } from "./plan.js";
import { type AppEvent, recordsOf } from "./records.js";
import type { Answer, Command, ReplicaSettings } from "./replica.js";

export interface FleetOptions extends Pick<ReplicaSettings, "plan" | "folder"> {
  /** Returns the option `storage` of a replica. */
  readonly addressFor: (replica: string) => string;
  /** Returns the option `nats` of a replica. */
  readonly natsUrl: () => string | undefined;
  /** Folder of the compiled programs. */
  readonly programs: string;
  readonly network: Network | null;
  readonly random: Random;
  readonly journal: ProcessJournal<AppEvent>;
}

export type Victim = "root" | "standby" | "singleton";

/** On one machine, every third replica runs as in a container, where no other replica can prove its exit. */
const CONTAINER_EVERY = 3;

/** Where a replica runs. Without test hosts, `host` is empty. */
export interface Placement {
  readonly id: string;
  readonly role: Role;
  readonly host: string;
  readonly pid: number;
}

interface Replica {
  readonly id: string;
  readonly role: Role;
  readonly host: string;
  readonly child: ChildProcess;
}

/** A method rejects if a wait reaches its limit. A replica that ends by itself is recorded as a failure. */
export class Fleet implements Disposable {
  readonly #options: FleetOptions;
  readonly #children = new Set<ChildProcess>();
  /** Those that have started and were not told to end, the oldest first. */
  #replicas: readonly Replica[] = [];
  #count = 0;
  #requests = 0;
  #isLoaded = false;
  readonly #killAll = (): void => this.#children.forEach((child) => child.kill("SIGKILL"));

  constructor(options: FleetOptions) {
    this.#options = options;
    process.once("exit", this.#killAll);
  }

  get placements(): Placement[] {
    return this.#replicas.map(({ id, role, host, child }) => ({ id, role, host, pid: child.pid as number }));
  }

  /** Starts the replicas that the plan has and that do not run. Each worker gets any release. */
  async fill(): Promise<void> {
    const running = this.#replicas.map(({ role }) => role);
    for (const role of this.#options.plan.roles) {
      if (running.includes(role)) running.splice(running.indexOf(role), 1);
      else await this.add(role);
    }
  }

  async add(role: Role, release: Release = pick(this.#options.random, RELEASES), pooler?: string): Promise<string> {
    const { journal, network } = this.#options;
    const host = network === null ? "" : this.#freeHost();
    const start = async (): Promise<Replica> => {
      const spawned = this.#spawn(role, role === "worker" ? release : null, host, pooler);
      await within(PATIENCE_MS, `the start of ${spawned.id}`, answerOf(spawned, 0));
      return spawned;
    };
    const replica = await (network === null ? start() : network.startInZone(host, start));
    journal.write({ type: "ready", replica: replica.id });
    this.#replicas = [...this.#replicas, replica];
    if (this.#isLoaded) await this.#ask(replica, "startLoad");
    return replica.id;
  }

  async startLoad(): Promise<void> {
    this.#isLoaded = true;
    await this.askAll("startLoad");
  }

  async stopLoad(): Promise<void> {
    this.#isLoaded = false;
    await this.askAll("stopLoad");
  }

  async ask(id: string, command: Command): Promise<void> {
    const replica = this.#replicas.find((each) => each.id === id);
    if (replica === undefined) throw new Error(`${id} does not run`);
    await this.#ask(replica, command);
  }

  async askAll(command: Command, limitMs?: number): Promise<void> {
    await Promise.all(this.#replicas.map((replica) => this.#ask(replica, command, limitMs)));
  }

  /** Does not use the seed, because callers run beside the faults and would change their sequence. */
  async askAny(command: Command): Promise<unknown> {
    if (this.#replicas.length === 0) throw new Error("no replica runs");
    return await this.#ask(pick(Math.random, this.#replicas), command);
  }

  find(victim: Victim): string {
    return this.locate(victim).id;
  }

  /** While the root is being elected, or without a standby, any replica stands in. */
  locate(victim: Victim): Placement {
    const records = readJournals<AppEvent>(this.#options.folder);
    const latest =
      victim === "singleton"
        ? recordsOf(records, "singletonWrote").at(-1)
        : recordsOf(records, "logged").findLast(({ event }) => event === "app.leading");
    const matching = this.placements.filter(({ id }) => (id === latest?.process) === (victim !== "standby"));
    return pick(this.#options.random, matching.length > 0 ? matching : this.placements);
  }

  async freeze(id: string, forMs: number): Promise<void> {
    const child = this.#replicas.find((replica) => replica.id === id)?.child;
    child?.kill("SIGSTOP");
    await sleep(forMs);
    child?.kill("SIGCONT");
  }

  async end(id: string, signal: NodeJS.Signals): Promise<void> {
    const child = this.#replicas.find((replica) => replica.id === id)?.child;
    this.#forget(id);
    if (child !== undefined && signal === "SIGTERM") this.#options.journal.write({ type: "stopping", replica: id });
    if (child?.kill(signal)) await within(PATIENCE_MS, `the end of ${id} after ${signal}`, once(child, "exit"));
  }

  /** Also kills the processes that have not finished their start or their stop. */
  async endAll(signal: NodeJS.Signals): Promise<void> {
    await Promise.all(this.#replicas.map(({ id }) => this.end(id, signal)));
    const exits = [...this.#children].map((child) => once(child, "exit"));
    this.#killAll();
    await Promise.all(exits);
  }

  /** Replaces the replicas one by one. The new ones connect through `pooler`, if it is given. */
  async deploy(pooler?: string): Promise<void> {
    const release = pick(this.#options.random, RELEASES);
    for (const { id, role } of this.#replicas) {
      await this.add(role, release, pooler);
      await this.end(id, "SIGTERM");
    }
  }

  [Symbol.dispose](): void {
    process.off("exit", this.#killAll);
    this.#killAll();
  }

  #freeHost(): string {
    const free = REPLICA_HOSTS.find((host) => this.#replicas.every((replica) => replica.host !== host));
    if (free === undefined) throw new Error("every host has a replica");
    return free;
  }

  #spawn(role: Role, release: Release | null, host: string, pooler: string | undefined): Replica {
    const { programs, plan, addressFor, folder, random, journal, network } = this.#options;
    const id = `r${++this.#count}`;
    const nats = this.#options.natsUrl();
    const direct = addressFor(id);
    const address = pooler === undefined ? { storage: direct } : { storage: pooler, listenUrl: direct };
    const settings: ReplicaSettings = { id, plan, release, seed: between(random, 1, 1e9), ...address, nats, folder };
    journal.write({ type: "spawned", replica: id, release });
    const program = [process.execPath, join(programs, "test/chaos/app/replica.js"), JSON.stringify(settings)];
    const isApart = measuresWaits(plan) || (plan.storage === "postgres" && this.#count % CONTAINER_EVERY === 0);
    const [command = "", ...args] = isApart ? underHostName(id, program) : program;
    const options: SpawnOptions = { stdio: ["ignore", "inherit", "inherit", "ipc"] };
    const child =
      network === null ? spawn(command, args, options) : network.hosts.spawn(host, [command, ...args], options);
    this.#children.add(child);
    child.once("exit", (code) => {
      this.#children.delete(child);
      this.#forget(id);
      journal.write({ type: "gone", replica: id });
      if (code !== null && code !== 0)
        journal.write({ type: "failed", what: `${id} ended with the exit code ${code}` });
    });
    return { id, role, host, child };
  }

  #forget(id: string): void {
    this.#replicas = this.#replicas.filter((replica) => replica.id !== id);
  }

  #ask(replica: Replica, command: Command, limitMs = PATIENCE_MS): Promise<unknown> {
    const number = ++this.#requests;
    const answer = answerOf(replica, number);
    replica.child.send({ number, command }, () => {});
    return within(limitMs, `${command} at ${replica.id}`, answer);
  }
}

function answerOf({ id, child }: Replica, number: number): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const gone = (): void => reject(new Error(`${id} ended without an answer`));
    const receive = (answer: Answer): void => {
      if (answer.number !== number) return;
      child.off("message", receive).off("exit", gone);
      if (answer.error === undefined) resolve(answer.value);
      else reject(new Error(`${id}: ${answer.error}`));
    };
    child.on("message", receive).once("exit", gone);
  });
}
