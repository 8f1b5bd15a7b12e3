/** Replicas in simulated processes, with the default timeouts. The storage sees a killed process's connections close. */
import { assert } from "vitest";
import { Closers } from "../../src/app/closers.js";
import { type AppOptions, resolveAppOptions } from "../../src/app/options/options.js";
import { Replica } from "../../src/app/replica/replica.js";
import type { RootVotes } from "../../src/app/succession/root-votes.js";
import { memoryActors } from "../../src/actors/state/memory.js";
import type { TaskBacklog } from "../../src/tasks/backlog/table.js";
import { sleep } from "../../src/base/async/sleep.js";
import type { Log } from "../../src/log/log.js";
import { type SimulatedHost, SimulatedWorld } from "../../src/testing/index.js";
import type { Suspect } from "../../src/tree/node/core/death-evidence.js";
import { simulatedLog } from "../log/simulation/simulated-log.js";
import { SimulatedServer } from "../log/simulation/simulated-server.js";
import { counter, double, recorder } from "./shop.js";

export const IDS = Array.from({ length: 12 }, (_, n) => `c${n}`);

export interface Process {
  readonly app: Replica;
  readonly host: SimulatedHost;
}

function slowToRead(log: Log, { clock }: SimulatedHost, readMs: number): Log {
  return {
    ...log,
    open: (name, reader) => {
      const caughtUp = reader.caughtUp.bind(reader);
      reader.caughtUp = (doubtMs) => void clock.setTimeout(() => caughtUp(doubtMs), readMs);
      return log.open(name, reader);
    },
  };
}

function setMember(hosts: Set<SimulatedHost>, host: SimulatedHost, isMember: boolean): void {
  if (isMember) hosts.add(host);
  else hosts.delete(host);
}

export class Fleet {
  readonly world: SimulatedWorld;
  readonly processes: Process[] = [];
  readonly log = recorder();
  /** Each attempt of the task `endless`. */
  readonly attempts: { readonly id: string; readonly host: SimulatedHost; readonly signal: AbortSignal }[] = [];
  /** For each attempt of the task `slow` that has ended, whether it was aborted. */
  readonly slowEnds: boolean[] = [];
  /** The processes that have become the root, in order. */
  readonly roots: SimulatedHost[] = [];
  /** The processes that the storage calls spare standbys. */
  readonly spares = new Set<SimulatedHost>();
  /** The processes that have the log open. */
  readonly followers = new Set<SimulatedHost>();
  /** How often any process has opened the log. */
  openings = 0;
  /** The processes whose appends to the log and reads from it are lost. */
  readonly withoutLog = new Set<SimulatedHost>();
  /** The processes that say that they reach no root. */
  readonly rootless = new Set<SimulatedHost>();
  /** Oldest first. */
  readonly #standbys = new Set<SimulatedHost>();
  /** What the storage says of a process, whether or not that is true. */
  readonly evidence = new Map<SimulatedHost, Suspect["evidence"]>();
  lookups = 0;
  isStorageDown = false;
  /** For the replicas that start later. */
  backlog: TaskBacklog | undefined;
  /** `parts.root` of the replicas that start later. */
  root: NonNullable<AppOptions["parts"]>["root"];
  readonly #server: SimulatedServer;
  readonly actors = memoryActors({ shards: 8 });

  constructor(seed = 1) {
    this.world = new SimulatedWorld({ seed });
    this.#server = new SimulatedServer(this.world.clock, this.world.random, { added: () => {}, cut: () => {} });
    this.#server.isCalm = true;
  }

  /** The first one is the root. */
  async startThree(): Promise<[Process, Process, Process]> {
    const three: [Process, Process, Process] = [await this.start(), await this.start(), await this.start()];
    await this.within(5_000, Promise.all(IDS.map((id) => three[0].app.actors.of(counter).create(id))));
    await this.world.run(1_000 + 4_000 * this.world.random());
    return three;
  }

  /** `readMs` is how long the replica takes to read the log. It serves before that. */
  async start(canBeRoot = true, readMs = 0): Promise<Process> {
    const host = this.world.network.host(`replica-${this.processes.length}`);
    const { clock, transport, random } = host;
    const info = (fields: object): void =>
      void ("event" in fields && fields.event === "app.leading" && this.roots.push(host));
    const options = resolveAppOptions({
      name: "shop",
      storage: "postgres://simulated/shop",
      canBeRoot,
      actors: [counter],
      tasks: {
        ...double.handler(({ input }) => 2 * input),
        slow: ({ signal }) => sleep(clock, 5_000, signal).then(() => this.slowEnds.push(signal.aborted)),
        endless: ({ id, signal }) => (this.attempts.push({ id, host, signal }), sleep(clock, 3_600_000, signal)),
        hung: () => new Promise(() => {}),
      },
      logger: { ...this.log.logger, info },
      parts: { node: { random }, root: { random, ...this.root } },
    });
    const log = this.#watched(simulatedLog(this.#server, host, { cutUntilMs: 0 }), host);
    const { spares } = this;
    const storage = {
      transport,
      log: { ...(readMs === 0 ? log : slowToRead(log, host, readMs)), recordBytesMax: 1_048_576 },
      actors: this.actors,
      workflows: undefined,
      ...(this.backlog && { backlog: this.backlog }),
      standbys: {
        get isSpare(): boolean {
          return spares.has(host);
        },
        setStandby: (isStandby: boolean) => setMember(this.#standbys, host, isStandby),
      },
      votes: this.#votesOf(host),
      findSuspects: () => this.#findSuspects(host),
      ping: () => (this.isStorageDown ? Promise.reject(new Error("down")) : Promise.resolve()),
    };
    const path = `shop.replicas.r${this.processes.length}`;
    const app = new Replica({ ...options, path, clock }, storage, new Closers(clock, () => {}));
    this.processes.push({ app, host });
    await this.within(20_000, app.start(new AbortController().signal));
    return { app, host };
  }

  /** Sets how long each commit of the log takes. */
  setCommitMs(commitMs: number): void {
    this.#server.commitMs = commitMs;
  }

  async startSpare(): Promise<Process> {
    const spare = await this.start();
    this.spares.add(spare.host);
    await this.world.run(1_000);
    return spare;
  }

  #watched(log: Log, host: SimulatedHost): Log {
    const open: Log["open"] = (name, reader) => {
      const record = reader.record.bind(reader);
      reader.record = (...read) => void (this.withoutLog.has(host) || record(...read));
      const opened = log.open(name, reader);
      const append = opened.append.bind(opened);
      opened.append = (...written) => void (this.withoutLog.has(host) || append(...written));
      const close = opened.close.bind(opened);
      this.openings += 1;
      this.followers.add(host);
      opened.close = () => {
        this.followers.delete(host);
        return close();
      };
      return opened;
    };
    return { ...log, open };
  }

  async within<Value>(withinMs: number, promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const note = (): void => void (isSettled = true);
    promise.then(note, note);
    assert(await this.world.until(() => isSettled, { withinMs }), `not settled within ${withinMs} ms`);
    return promise;
  }

  /** Gives each of three replicas one task that never ends. */
  async occupy({ app }: Process): Promise<void> {
    await this.within(1_000, Promise.all([1, 2, 3].map(() => app.tasks.create({ type: "endless" }))));
    await this.world.run(500);
    assert.equal(new Set(this.attempts.map(({ host }) => host)).size, 3);
  }

  #votesOf(host: SimulatedHost): RootVotes {
    const count = (): string | null => this.#successor();
    return {
      get successor(): string | null {
        return count();
      },
      setRootless: (isRootless) => setMember(this.rootless, host, isRootless),
      countSoon: () => void this.lookups++,
    };
  }

  #successor(): string | null {
    const live = this.processes.filter(({ host }) => host.isAlive);
    const voters = live.filter(({ host }) => this.rootless.has(host) && !host.isPaused);
    const [oldest] = [...this.#standbys].flatMap((standby) => voters.filter(({ host }) => host === standby));
    return 2 * voters.length > live.length ? (oldest?.app.node.path ?? null) : null;
  }

  #findSuspects(asker: SimulatedHost): Promise<readonly Suspect[]> {
    this.lookups++;
    const suspects = this.processes.flatMap(({ app, host }): Suspect[] => {
      const evidence = this.evidence.get(host) ?? (host.isAlive ? null : "closed");
      return evidence === null || host === asker
        ? []
        : [{ path: app.node.path, evidence, renewal: "", failoverMs: 10_000 }];
    });
    return Promise.resolve(suspects);
  }
}

export function sendEvents({ app }: Process): Promise<unknown> {
  return Promise.all(IDS.map((id) => app.actors.of(counter).send(id, { type: "add" })));
}

export function runTasks({ app }: Process): Promise<unknown> {
  return Promise.all(IDS.map(async (_, n) => (await app.tasks.create(double, n)).result));
}
