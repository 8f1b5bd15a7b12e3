/**
 * One seed of the whole engine: members that are killed at any write, lose their power together, fill their disks, stand still,
 * are cut off, closed and replaced, while a workload uses their logs.
 */
import { codeOf } from "../../../../src/base/mishaps.js";
import type { Random } from "../../../../src/base/time/clock.js";
import { pick, type Stage } from "../../../coordination/simulation/stage.js";
import { Cluster, pause, type Started } from "./cluster.js";
import type { RunResult } from "./core-run.js";

export interface Workload {
  /** How long there are faults, and how long all may take to work again, milliseconds. */
  readonly faultsMs: number;
  readonly recoveryMs: number;
  /** How often each of its parts was served. */
  readonly served: readonly number[];
  readonly terms: number;
  /** Uses a member for as long as that lives. */
  use(started: Started): Promise<unknown>;
  /** What must hold after every step, and at the end. */
  check(): void;
  conclude(): Promise<unknown>;
}

/** What may become of a call while there are faults. */
const EXPECTED = new Set(["RAFT_MEMBER_ENDED", "WAIT_TIMED_OUT", "REQUEST_REFUSED"]);

export class EngineRun implements Stage {
  readonly hasLost = false;
  readonly random: Random;
  readonly cluster: Cluster;
  readonly #journal: string[] = [];
  readonly #removed = new Set<string>();
  readonly #workload: Workload;
  #broken: RunResult["broken"] = null;

  constructor(seed: number, workload: (run: EngineRun) => Workload) {
    this.cluster = new Cluster(seed);
    const random = (this.random = this.cluster.random);
    const limits = {
      pendingMax: 8,
      snapshotEvery: pick(random, 4, 30),
      entriesMax: 40,
      batchBytes: pick(random, 300, 9_000),
    };
    const members = ["a", "b", "c", "d", "e"].slice(0, pick(random, 1, 3, 3, 3, 3, 5));
    this.cluster.options = {
      members,
      ...limits,
      checkpointBytes: pick(random, 2_000, 50_000),
      leaseReads: random() < 0.2,
    };
    this.#workload = workload(this);
    for (const name of members) this.#start(name);
  }

  get nowMs(): number {
    return this.cluster.clock.now();
  }

  breaks(what: string, invariant = "services"): void {
    this.#broken ??= { invariant, what, atMs: Math.round(this.nowMs) };
  }

  note(what: string): void {
    if (this.#broken === null) this.#journal.push(`${Math.round(this.nowMs)} ${what}`);
  }

  async run(): Promise<RunResult> {
    const { random, network, clock } = this.cluster;
    const maxDelayMs = 2 + random() ** 3 * 50;
    network.setFaults({ drop: random() ** 3 * 0.1, duplicate: random() * 0.05, maxDelayMs, reorder: random() < 0.5 });
    while (this.nowMs < this.#workload.faultsMs && this.#broken === null) {
      await this.#watch((random() * this.#workload.faultsMs) / 8);
      this.#harm();
    }
    const recoveryMs = await this.#recover();
    if (this.#broken === null)
      await this.cluster.settle(this.#workload.conclude()).catch((error) => this.breaks(String(error)));
    const { served, terms } = this.#workload;
    const operations = served.reduce((sum, count) => sum + count);
    return { broken: this.#broken, steps: clock.steps, operations, terms, recoveryMs, journal: this.#journal };
  }

  get #members(): readonly Started[] {
    return [...this.cluster.started.values()].filter(({ name }) => !this.#removed.has(name));
  }

  async #recover(): Promise<number> {
    this.cluster.network.setFaults({});
    for (const { disk } of this.#members) Object.assign(disk, { onWrite: () => {}, isFull: false, syncMs: 2 });
    await this.#watch(2_000);
    this.note("all is well");
    const [healedMs, before] = [this.nowMs, [...this.#workload.served]];
    const isServed = (): boolean => this.#workload.served.every((count, place) => count > (before[place] ?? 0));
    const isInShape = ({ member }: Started): boolean =>
      member.isRunning &&
      member.rosterGroup.raft.role === "leader" &&
      member.rosterGroup.isInShape &&
      member.areLogsInShape;
    await this.#watch(this.#workload.recoveryMs, () => isServed() && this.#members.some(isInShape));
    if (!isServed())
      this.breaks(`not all are served again: ${before.join()} → ${this.#workload.served.join()}`, "recovery");
    if (!this.#members.some(isInShape)) this.breaks("the change of members does not end", "recovery");
    return this.nowMs - healedMs;
  }

  async #watch(ms: number, isOver = (): boolean => false): Promise<void> {
    this.cluster.clock.setTimeout(() => {}, ms);
    await this.cluster.clock.runUntil(() => (this.#workload.check(), this.#broken !== null || isOver()), {
      withinMs: ms,
    });
  }

  #start(name: string): void {
    const started = this.cluster.start(name);
    Object.assign(started.disk, { onWrite: () => {}, isFull: false });
    this.#expect(this.#workload.use(started));
    void started.log.ended.then(({ reason, message, cause }) => {
      this.note(`${name} has ended: ${reason}`);
      if (reason === "removed") this.#removed.add(name);
      else if (reason === "closed" || reason === "diskFull") this.#kill(started);
      else this.breaks(cause instanceof Error ? `${cause.stack}` : message, "a sound member goes on");
    });
  }

  #kill({ name, host }: Started): void {
    if (!host.isAlive) return;
    host.kill();
    void this.#while().then(() => this.#start(name));
  }

  /** As long as a fault lasts. */
  #while(): Promise<void> {
    return pause(this.cluster, this.random() ** 2 * 1_900);
  }

  #expect(call: Promise<unknown>): void {
    call.catch((error: Error) => EXPECTED.has(codeOf(error)) || this.breaks(`${error.stack}`, "nothing throws"));
  }

  #harm(): void {
    const { random, network } = this.cluster;
    const any = (): Started => pick(random, ...(this.#members as [Started]));
    const [victim, other] = [any(), any().name];
    const { name, host, disk, log } = victim;
    const names = this.#members.map((each) => each.name);
    const cut = (from: string[], to: string[]) => (network.cut(from, to), this.#while().then(() => network.heal()));
    const faults: Record<string, () => unknown> = {
      "is killed": () => this.#kill(victim),
      "is killed at its next write": () => (disk.onWrite = () => this.#kill(victim)),
      "and all others lose their power": () => (disk.onWrite = () => this.#members.forEach((each) => this.#kill(each))),
      "has a full disk": () => (disk.isFull = true),
      "has a slow disk": () => ((disk.syncMs = 600), this.#while().then(() => (disk.syncMs = 2))),
      "stands still": () => host.pause(random() * 1_200),
      "has its messages held back": () => pause(this.cluster, 300 + random() * 500).then(network.hold(name)),
      "is cut off": () => [cut([name], names), cut(names, [name])],
      "is deaf": () => cut(names, [name]),
      [`cannot reach ${other}`]: () => cut([name], [other]),
      "is closed": () => log.close(),
      [`transfers to ${other}`]: () => this.#expect(log.transfer(other, { timeoutMs: 2_000 })),
      [`removes ${other}`]: () => this.#expect(log.remove(other)),
      [`replaces ${other}`]: () => this.#expect(log.replace(other, { by: this.#newcomer() })),
      "adds one": () => this.#expect(log.add(this.#newcomer(), { learner: random() < 0.3 })),
    };
    const what = pick(random, ...(Object.keys(faults) as [string]));
    if (!host.isAlive || host.isPaused) return;
    this.note(`${name} ${what}`);
    faults[what]?.();
  }

  #newcomer(): string {
    const name = `n${this.cluster.started.size}`;
    this.#start(name);
    return name;
  }
}
