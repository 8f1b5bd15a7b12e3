/** The processes of the actors' chaos run, and the faults that can be injected into them and their servers. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as after } from "node:timers/promises";
import { within } from "../../support/within.js";
import type { Accounts } from "./gateway.js";
import type { GatewayCommand, Role } from "./program.js";
import type { Servers } from "./servers.js";

export interface FleetOptions extends Pick<Role, "eventsPerSecond" | "patienceMs"> {
  /** Folder of the compiled programs. */
  readonly programs: string;
  readonly servers: Servers;
  readonly random: () => number;
}

const HOSTS = 4;
/** Longer than a host's lease with the fast failure detection. */
const FREEZE_MAX_MS = 7_000;
const LAG_MAX_MS = 3_000;
/** What the gateway gets beyond its own limit, so that its report arrives first. */
const REPORT_MS = 30_000;

/** A killed or frozen process recovers in the background, so that the next fault may overlap with it. */
export class Fleet implements Disposable {
  /** Processes that crashed by themselves, and waits that reached their limit. */
  readonly errors: string[] = [];
  readonly #options: FleetOptions;
  readonly #all = new Set<ChildProcess>();
  readonly #hosts: ChildProcess[] = [];
  #root: ChildProcess | null = null;
  #gateway: ChildProcess | null = null;
  #version = 1;
  #isDisposed = false;
  /** Neither rejects. */
  #recovering: Promise<unknown> = Promise.resolve();
  #serverBack: Promise<unknown> = Promise.resolve();

  constructor(options: FleetOptions) {
    this.#options = options;
  }

  /** Resolves once the gateway sends. */
  async start(): Promise<void> {
    await this.#startRoot();
    await Promise.all(Array.from({ length: HOSTS }, () => this.#startHost()));
    this.#gateway = await this.#start("gateway");
  }

  /** Stops the load, and returns what the gateway has counted. */
  finish(): Promise<Accounts> {
    const gateway = this.#gateway as ChildProcess;
    this.#tellGateway({ type: "finish" });
    return within(this.#options.patienceMs + REPORT_MS, "the gateway's report", nextMessage(gateway, "gateway"));
  }

  failed(error: unknown): void {
    this.errors.push(error instanceof Error ? error.message : String(error));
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
    const { random } = this.#options;
    const [victim] = this.#hosts.splice(Math.floor(random() * this.#hosts.length), 1);
    if (victim === undefined) return;
    await this.#end(victim, "SIGKILL");
    await this.#recover(after(random() * 4_000).then(() => this.#startHost()));
  }

  async freezeHost(): Promise<void> {
    await this.#freeze(this.#hosts[Math.floor(this.#options.random() * this.#hosts.length)]);
  }

  async killRoot(): Promise<void> {
    const root = await this.#runningRoot();
    if (root === null) return;
    this.#root = null;
    await this.#end(root, "SIGKILL");
    await this.#recover(after(this.#options.random() * 3_000).then(() => this.#startRoot()));
  }

  async freezeRoot(): Promise<void> {
    await this.#freeze((await this.#runningRoot()) ?? undefined);
  }

  async crashNats(): Promise<void> {
    await this.#crashServer("NATS", () => this.#options.servers.crashNats());
  }

  async crashPostgres(): Promise<void> {
    await this.#crashServer("PostgreSQL", () => this.#options.servers.crashPostgres());
  }

  burst(): void {
    this.#tellGateway({ type: "burst" });
  }

  /** Half of the failovers hit a burst. */
  async promoteReplica(): Promise<void> {
    const { servers, random } = this.#options;
    const [hasBurst, lagMs] = [random() < 0.5, random() * LAG_MAX_MS];
    const whileLagging = async (): Promise<void> => {
      if (hasBurst) this.burst();
      await after(lagMs);
    };
    await this.#crashServer("PostgreSQL on its replica", async () => {
      this.#tellGateway({ type: "failover", lost: await servers.failOver(whileLagging) });
    });
  }

  async recovered(): Promise<void> {
    await this.#recovering;
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    for (const child of this.#all) child.kill("SIGKILL");
    this.#all.clear();
  }

  #tellGateway(command: GatewayCommand): void {
    if (this.#gateway?.connected === true) this.#gateway.send(command, () => {});
  }

  /** Null if it has failed to start again. */
  async #runningRoot(): Promise<ChildProcess | null> {
    if (this.#root === null) await this.recovered();
    return this.#root;
  }

  /** One server is down at a time. */
  async #crashServer(name: string, crash: () => Promise<void>): Promise<void> {
    await this.#serverBack;
    const back = within(this.#options.patienceMs, `the restart of ${name}`, crash());
    this.#serverBack = back.catch(() => {});
    await this.#recover(back);
  }

  async #freeze(victim: ChildProcess | undefined): Promise<void> {
    victim?.kill("SIGSTOP");
    await this.#recover(after(this.#options.random() * FREEZE_MAX_MS).then(() => victim?.kill("SIGCONT")));
  }

  /** Waits for the fault before this one, so that at most two overlap. */
  async #recover(recovery: Promise<unknown>): Promise<void> {
    const before = this.#recovering;
    this.#recovering = Promise.all([before, recovery.catch((error: unknown) => this.failed(error))]);
    await before;
  }

  async #startRoot(): Promise<void> {
    this.#root = await this.#start("root");
  }

  async #startHost(): Promise<void> {
    this.#hosts.push(await this.#start("host"));
  }

  async #start(role: Role["role"]): Promise<ChildProcess> {
    if (this.#isDisposed) throw new Error("the run has ended");
    const child = this.#fork(role);
    await within(this.#options.patienceMs, `the start of a ${role}`, nextMessage(child, role));
    return child;
  }

  async #end(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
    if (!this.#all.delete(child)) return;
    child.kill(signal);
    const ended = within(this.#options.patienceMs, `the end of a process after ${signal}`, once(child, "exit"));
    await ended.finally(() => child.kill("SIGKILL"));
  }

  #fork(role: Role["role"]): ChildProcess {
    const { programs, servers, eventsPerSecond, patienceMs } = this.#options;
    const addresses = { servers: servers.urls, connectionString: servers.connectionString };
    const input: Role = { ...addresses, eventsPerSecond, patienceMs, role, version: this.#version };
    const child = fork(join(programs, "test/chaos/actors/program.js"), [JSON.stringify(input)], { execArgv: [] });
    const kill = (): void => void child.kill("SIGKILL");
    this.#all.add(child);
    process.once("exit", kill).setMaxListeners(0);
    child.once("exit", (code) => {
      process.off("exit", kill);
      if (code !== null && code !== 0) this.failed(`a ${role} ended with the exit code ${code}`);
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
    void this.#recover(place < 0 ? this.#startRoot() : this.#startHost());
  }
}

function nextMessage<Message>(child: ChildProcess, role: string): Promise<Message> {
  return new Promise((resolve, reject) => {
    const gone = (): void => reject(new Error(`a ${role} ended without an answer`));
    if (child.connected) child.once("message", (message) => resolve(message as Message)).once("close", gone);
    else gone();
  });
}
