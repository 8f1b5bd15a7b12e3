/**
 * Durable actors on four real host processes under load, while hosts and the root are killed, frozen and replaced.
 * At the end every event, message and timer must have been applied once.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as after } from "node:timers/promises";
import { seededRandom } from "fractal-tree/testing";
import { startNatsServer } from "../../support/nats-server.js";
import { findPostgres, startPostgres } from "../../support/postgres.js";
import type { Accounts, Role } from "./program.js";

export const ACTOR_ENGINES = ["postgres", "jetstream"] as const;

const FAULTS = ["rollingDeploy", "killHost", "freezeHost", "killRoot", "freezeRoot"] as const;
type Fault = (typeof FAULTS)[number];

export interface ActorChaosOptions extends Pick<Role, "eventsPerSecond" | "patienceMs"> {
  readonly engine: (typeof ACTOR_ENGINES)[number];
  /** Folder of the compiled programs. */
  readonly programs: string;
  readonly seed: number;
  /** How long there are faults, in milliseconds. Each kind of fault happens once in any case. */
  readonly forMs: number;
  readonly tell?: (line: string) => void;
}

export interface ActorChaosResult extends Accounts {
  readonly ok: boolean;
  readonly faults: Readonly<Partial<Record<Fault, number>>>;
}

const HOSTS = 4;
/** Longer than a host's lease with the fast failure detection. */
const FREEZE_MAX_MS = 7_000;

export async function runActorChaos(options: ActorChaosOptions): Promise<ActorChaosResult> {
  const { engine, programs, seed, forMs, eventsPerSecond, patienceMs, tell } = options;
  await using server = await startNatsServer({ jetstream: engine === "jetstream" });
  await using postgres = engine === "postgres" ? await startPostgres(await findPostgres()) : null;
  const connectionString = postgres?.connectionString ?? null;
  const random = seededRandom(seed);
  using fleet = new Fleet(programs, { servers: server.url, connectionString, eventsPerSecond, patienceMs }, random);
  const gateway = await fleet.start();
  const faults: Partial<Record<Fault, number>> = {};
  for (
    let count = 0, untilMs = performance.now() + forMs;
    count < FAULTS.length || performance.now() < untilMs;
    count++
  ) {
    const fault = (FAULTS[count] ?? FAULTS[Math.floor(random() * FAULTS.length)]) as Fault;
    await after(random() * 2_000);
    tell?.(fault);
    faults[fault] = (faults[fault] ?? 0) + 1;
    await fleet[fault]();
  }
  await fleet.recovered();
  gateway.send("finish");
  const accounts = await nextMessage<Accounts>(gateway);
  const errors = [...accounts.errors, ...fleet.crashes];
  return { ok: accounts.lost + accounts.doubled + errors.length === 0, ...accounts, errors, faults };
}

/** The processes. A killed or frozen one recovers in the background, so that the next fault may overlap with it. */
class Fleet implements Disposable {
  /** Processes that ended with an error although nobody killed them. */
  readonly crashes: string[] = [];
  readonly #programs: string;
  readonly #settings: Omit<Role, "role" | "version">;
  readonly #random: () => number;
  readonly #all = new Set<ChildProcess>();
  readonly #hosts: ChildProcess[] = [];
  #root: ChildProcess | null = null;
  #version = 1;
  #recovering: Promise<unknown> = Promise.resolve();

  constructor(programs: string, settings: Omit<Role, "role" | "version">, random: () => number) {
    this.#programs = programs;
    this.#settings = settings;
    this.#random = random;
  }

  /** Returns the gateway, once it sends. */
  async start(): Promise<ChildProcess> {
    await this.#startRoot();
    await Promise.all(Array.from({ length: HOSTS }, () => this.#startHost()));
    return await ready(this.#fork("gateway"));
  }

  /** Each host is replaced by one with the next machine version: the new one is ready before the old one gets SIGTERM. */
  async rollingDeploy(): Promise<void> {
    await this.recovered();
    this.#version++;
    for (const old of this.#hosts.splice(0)) {
      await this.#startHost();
      await this.#end(old, "SIGTERM");
    }
  }

  async killHost(): Promise<void> {
    const [victim] = this.#hosts.splice(Math.floor(this.#random() * this.#hosts.length), 1);
    if (victim !== undefined) await this.#end(victim, "SIGKILL");
    await this.#recover(after(this.#random() * 4_000).then(() => this.#startHost()));
  }

  async freezeHost(): Promise<void> {
    await this.#freeze(this.#hosts[Math.floor(this.#random() * this.#hosts.length)]);
  }

  async killRoot(): Promise<void> {
    const root = this.#root;
    if (root === null) return;
    this.#root = null;
    await this.#end(root, "SIGKILL");
    await this.#recover(after(this.#random() * 3_000).then(() => this.#startRoot()));
  }

  async freezeRoot(): Promise<void> {
    await this.#freeze(this.#root ?? undefined);
  }

  async recovered(): Promise<void> {
    await this.#recovering;
  }

  [Symbol.dispose](): void {
    for (const child of this.#all) child.kill("SIGKILL");
    this.#all.clear();
  }

  async #freeze(victim: ChildProcess | undefined): Promise<void> {
    victim?.kill("SIGSTOP");
    await this.#recover(after(this.#random() * FREEZE_MAX_MS).then(() => victim?.kill("SIGCONT")));
  }

  /** Waits for the fault before this one, so that at most two overlap. */
  async #recover(recovery: Promise<unknown>): Promise<void> {
    const before = this.#recovering;
    this.#recovering = Promise.all([before, recovery]);
    await before;
  }

  async #startRoot(): Promise<void> {
    this.#root = await ready(this.#fork("root"));
  }

  async #startHost(): Promise<void> {
    this.#hosts.push(await ready(this.#fork("host")));
  }

  async #end(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
    if (!this.#all.delete(child)) return;
    child.kill(signal);
    await once(child, "exit");
  }

  #fork(role: Role["role"]): ChildProcess {
    const input = JSON.stringify({ ...this.#settings, role, version: this.#version } satisfies Role);
    const child = fork(join(this.#programs, "test/chaos/actors/program.js"), [input], { execArgv: [] });
    const kill = (): void => void child.kill("SIGKILL");
    this.#all.add(child);
    process.once("exit", kill).setMaxListeners(0);
    child.once("exit", (code) => {
      process.off("exit", kill);
      if (code !== null && code !== 0) this.crashes.push(`a ${role} ended with the exit code ${code}`);
      if (this.#all.delete(child)) this.#replace(child);
    });
    return child;
  }

  /** A process that was frozen may end by itself, and its platform would start another. */
  #replace(child: ChildProcess): void {
    const place = this.#hosts.indexOf(child);
    if (place >= 0) this.#hosts.splice(place, 1);
    if (child === this.#root) this.#root = null;
    else if (place < 0) return;
    this.#recovering = Promise.all([this.#recovering, place < 0 ? this.#startRoot() : this.#startHost()]);
    this.#recovering.catch(() => {});
  }
}

async function ready(child: ChildProcess): Promise<ChildProcess> {
  await nextMessage(child);
  return child;
}

function nextMessage<Message>(child: ChildProcess): Promise<Message> {
  return new Promise((resolve, reject) => {
    const gone = (): void => reject(new Error(`${child.spawnargs.at(-1)} ended without an answer`));
    if (child.connected) child.once("message", (message) => resolve(message as Message)).once("close", gone);
    else gone();
  });
}
