/** One seed: replicas share a log and compete for a lock, while their storage gives true and false evidence of deaths. */
import { Closers } from "../../../src/app/closers.js";
import { resolveAppOptions } from "../../../src/app/options/options.js";
import { Replica } from "../../../src/app/replica/replica.js";
import { sleep } from "../../../src/base/async/sleep.js";
import type { Log } from "../../../src/log/log.js";
import type { Member } from "../../../src/log/member.js";
import { type SimulatedHost, SimulatedWorld } from "../../../src/testing/index.js";
import type { Suspect } from "../../../src/tree/node/core/death-evidence.js";
import { type Connection, simulatedLog } from "./simulated-log.js";
import { SimulatedServer } from "./simulated-server.js";
import { Truth } from "./truth.js";

interface Process {
  readonly app: Replica;
  readonly host: SimulatedHost;
  readonly connection: Connection;
  /** Its latest candidate for the root. */
  member: Member | null;
  lock: { readonly isHeld: boolean } | null;
  /** What the storage says of it while it is dead or cut off. */
  evidence: Suspect["evidence"] | null;
}

const FAULTS = 4;
const FAILOVER_MS = 10_000;
const DRIFT = 0.0196;

export class FailoverRun {
  readonly journal: string[] = [];
  readonly #world: SimulatedWorld;
  readonly #server: SimulatedServer;
  readonly #processes: Process[] = [];
  #broken: string | null = null;

  constructor(seed: number) {
    this.#world = new SimulatedWorld({ seed });
    this.#server = new SimulatedServer(this.#world.clock, this.#world.random, new Truth(this));
  }

  breaks(what: string): void {
    this.#broken ??= `${Math.round(this.#world.clock.now())} ms: ${what}`;
  }

  /** Returns what was broken first, or null. */
  async run(): Promise<string | null> {
    for (let count = 0; count < 3; count++) this.#start();
    await this.#watch(4_000);
    for (let count = 0; count < FAULTS && this.#broken === null; count++) {
      await this.#harm();
      await this.#watch(this.#upTo(15_000));
    }
    this.#server.isCalm = true;
    const hasRecovered = (): boolean => this.#sure.length === 1 && this.#holders.length === 1;
    await this.#world.clock.runUntil(() => this.#check() || hasRecovered(), { withinMs: 6 * FAILOVER_MS });
    if (!hasRecovered()) this.breaks("the root or the lock stays vacant after the faults");
    return this.#broken;
  }

  get #living(): readonly Process[] {
    return this.#processes.filter(({ host }) => host.isAlive);
  }

  get #sure(): readonly Process[] {
    return this.#living.filter(({ member }) => member?.isSure === true);
  }

  get #holders(): readonly Process[] {
    return this.#living.filter(({ lock }) => lock?.isHeld === true);
  }

  #check(): boolean {
    if (this.#sure.length > 1) this.breaks("two roots are sure");
    if (this.#holders.length > 1) this.breaks("two replicas hold the lock");
    return this.#broken !== null;
  }

  async #watch(withinMs: number): Promise<void> {
    await this.#world.clock.runUntil(() => this.#check(), { withinMs });
  }

  #upTo(max: number): number {
    return Math.floor(this.#world.random() * max);
  }

  async #harm(): Promise<void> {
    const living = this.#living;
    const likely = [...living, ...this.#sure, ...this.#sure, ...this.#holders, ...this.#holders];
    const victim = likely[this.#upTo(likely.length)] as Process;
    const forMs = this.#upTo(15_000);
    const faults = Object.entries<() => unknown>({
      "its pooler restarts": () => this.#cut(victim, forMs, null),
      "its sessions are terminated": () => this.#cut(victim, forMs, "closed"),
      "it seems gone, but its work goes on": () => this.#cut(victim, forMs, "exiting"),
      "it freezes": () => victim.host.pause(forMs),
      "its container is killed": () => this.#kill(victim, "closed"),
      "it is killed beside another replica": () => this.#kill(victim, "exited"),
      "it is cut off, and the log fails during the election": async () => {
        this.#cut(victim, forMs, this.#upTo(2) === 0 ? "closed" : null);
        await this.#watch(this.#upTo(6_000));
        const outageMs = this.#upTo(8_000);
        for (const other of living) if (other !== victim) this.#cut(other, outageMs, null);
      },
      "its sessions are terminated, and its successor resigns": async () => {
        this.#cut(victim, forMs, "closed");
        await this.#watch(this.#upTo(3_000));
        for (const other of living) if (other !== victim) other.member?.resign();
      },
    });
    const [name, inject] = faults[this.#upTo(faults.length)] as (typeof faults)[number];
    this.journal.push(`${Math.round(this.#world.clock.now())} ${victim.host.name}: ${name} (${forMs} ms)`);
    await inject();
    // Traffic makes the others notice.
    for (const { app } of this.#living) app.store.get("any").catch(() => {});
  }

  #cut(process: Process, forMs: number, evidence: Process["evidence"]): void {
    const { clock } = this.#world;
    const { host, connection } = process;
    if (clock.now() < connection.cutUntilMs) return;
    process.evidence = evidence;
    connection.cutUntilMs = clock.now() + forMs;
    host.disconnect();
    clock.setTimeout(() => host.isAlive && host.reconnect(), forMs);
  }

  #kill(process: Process, evidence: Process["evidence"]): void {
    process.host.kill();
    process.evidence = evidence;
    process.connection.cutUntilMs = Infinity;
    this.#start();
  }

  async #findSuspects(asker: Connection): Promise<readonly Suspect[]> {
    const nowMs = this.#world.clock.now();
    if (nowMs < asker.cutUntilMs) throw new Error("the storage is unreachable");
    return this.#processes.flatMap(({ app, evidence, connection: { cutUntilMs } }) => {
      if (evidence === null || nowMs >= cutUntilMs) return [];
      return [{ path: app.node.path, evidence, renewal: String(cutUntilMs), failoverMs: FAILOVER_MS }];
    });
  }

  #start(): void {
    const name = `r${this.#processes.length}`;
    const host = this.#world.network.host(name, { clockRate: 1 + (this.#world.random() - 0.5) * DRIFT });
    const { clock, random, transport } = host;
    const connection = { cutUntilMs: 0 };
    const shared = simulatedLog(this.#server, host, connection);
    const log: Log = {
      ...shared,
      recordBytesMax: 1_048_576,
      open: (logName, reader) => {
        process.member = reader as Member;
        return shared.open(logName, reader);
      },
    };
    const parts = { node: { random }, root: { random } };
    const options = resolveAppOptions({ name: "shop", storage: "postgres://simulated/shop", logger: "silent", parts });
    const findSuspects = (): Promise<readonly Suspect[]> => this.#findSuspects(connection);
    const storage = { transport, log, actors: undefined, workflows: undefined, findSuspects };
    const app = new Replica(
      { ...options, path: `shop.replicas.${name}`, clock },
      storage,
      new Closers(clock, () => {}),
    );
    const process: Process = { app, host, connection, member: null, lock: null, evidence: null };
    this.#processes.push(process);
    // A process manager restarts a replica whose start has failed.
    this.#compete(process).catch(() => host.isAlive && this.#kill(process, null));
  }

  async #compete(process: Process): Promise<void> {
    const { app, host } = process;
    await app.start(new AbortController().signal);
    while (host.isAlive) {
      const lock = await app.locks.acquire("till").catch(() => null);
      process.lock = lock;
      if (lock !== null) await sleep(host.clock, 3_600_000, lock.signal);
      await sleep(host.clock, 100);
    }
  }
}
