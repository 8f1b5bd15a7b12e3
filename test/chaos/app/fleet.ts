/** The replicas of the application's chaos run. They start one at a time, so the records tell which started last. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { PATIENCE_MS } from "../../support/patience.js";
import { within } from "../../support/within.js";
import { type ProcessJournal, readJournals } from "../process-journal.js";
import { between, pick, type Random, type Release, RELEASES, type Role } from "./plan.js";
import { type AppEvent, recordsOf } from "./records.js";
import type { Answer, Command, ReplicaSettings } from "./replica.js";

export interface FleetOptions extends Pick<ReplicaSettings, "plan" | "storage" | "folder"> {
  /** Folder of the compiled programs. */
  readonly programs: string;
  readonly random: Random;
  readonly journal: ProcessJournal<AppEvent>;
}

export type Victim = "root" | "standby";

interface Replica {
  readonly id: string;
  readonly role: Role;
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

  /** Starts the replicas that the plan has and that do not run. Each worker gets any release. */
  async fill(): Promise<void> {
    const running = this.#replicas.map(({ role }) => role);
    for (const role of this.#options.plan.roles) {
      if (running.includes(role)) running.splice(running.indexOf(role), 1);
      else await this.add(role);
    }
  }

  async add(role: Role, release: Release = pick(this.#options.random, RELEASES)): Promise<string> {
    const { journal } = this.#options;
    const replica = this.#spawn(role, role === "worker" ? release : null);
    await within(PATIENCE_MS, `the start of ${replica.id}`, answerOf(replica, 0));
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

  async askAll(command: Command, limitMs?: number): Promise<void> {
    await Promise.all(this.#replicas.map((replica) => this.#ask(replica, command, limitMs)));
  }

  /** Does not use the seed, because callers run beside the faults and would change their sequence. */
  async askAny(command: Command): Promise<unknown> {
    if (this.#replicas.length === 0) throw new Error("no replica runs");
    return await this.#ask(pick(Math.random, this.#replicas), command);
  }

  /** While the root is being elected, or without a standby, any replica stands in. */
  find(victim: Victim): string {
    const logged = recordsOf(readJournals<AppEvent>(this.#options.folder), "logged");
    const root = logged.findLast(({ event }) => event === "app.leading")?.process;
    const matching = this.#replicas.filter(({ id }) => (id === root) === (victim === "root"));
    return pick(this.#options.random, matching.length > 0 ? matching : this.#replicas).id;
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

  /** Replaces the replicas one by one. */
  async deploy(): Promise<void> {
    const release = pick(this.#options.random, RELEASES);
    for (const { id, role } of this.#replicas) {
      await this.add(role, release);
      await this.end(id, "SIGTERM");
    }
  }

  [Symbol.dispose](): void {
    process.off("exit", this.#killAll);
    this.#killAll();
  }

  #spawn(role: Role, release: Release | null): Replica {
    const { programs, plan, storage, folder, random, journal } = this.#options;
    const id = `r${++this.#count}`;
    const settings: ReplicaSettings = { id, plan, release, seed: between(random, 1, 1e9), storage, folder };
    journal.write({ type: "spawned", replica: id, release });
    const child = fork(join(programs, "test/chaos/app/replica.js"), [JSON.stringify(settings)], { execArgv: [] });
    this.#children.add(child);
    child.once("exit", (code) => {
      this.#children.delete(child);
      this.#forget(id);
      journal.write({ type: "gone", replica: id });
      if (code !== null && code !== 0)
        journal.write({ type: "failed", what: `${id} ended with the exit code ${code}` });
    });
    return { id, role, child };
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
