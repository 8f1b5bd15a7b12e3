/**
 * One seed of the pure core: five members under loss, duplication, reordering, one-way partitions, crashes at any write, drifting
 * clocks, pauses, transfers and changes of members. Each seed has its own mix of these. Afterwards all must be well again.
 */
import { membersOf } from "../../../../machines/raft/configuration.js";
import type { Message } from "../../../../machines/raft/messages.js";
import { RAFT_PRESETS } from "../../../../machines/raft/settings.js";
import { seededRandom } from "../../../../src/testing/world/prng.js";
import { CoreMember } from "./core-member.js";
import { Breach, Judge } from "./judge.js";

export interface RunResult {
  readonly broken: { readonly invariant: string; readonly what: string; readonly atMs: number } | null;
  readonly steps: number;
  /** Writes that were committed, and reads that were answered. */
  readonly operations: number;
  readonly terms: number;
  readonly recoveryMs: number;
  /** What was done to it. */
  readonly journal: readonly string[];
}

const IDS = ["a", "b", "c", "d", "e"];
const STEP_MS = 5;
const FAULTS_MS = 12_000;
const RECOVERY_MS = 10_000;
const DATA = new Uint8Array(8);

class Machine extends CoreMember {
  clockRate = 1;
  pausedUntilMs = 0;
  isSyncing = false;
  isTouched = false;
  /** Until when nothing gets from here to each other one. */
  readonly cutUntilMs = new Map<string, number>();
}

export class CoreRun {
  readonly #random: () => number;
  readonly #members: readonly Machine[];
  readonly #judge: Judge;
  readonly #journal: string[] = [];
  /** What is to happen, by step. */
  readonly #agenda: (() => void)[][] = [];
  #odds: Readonly<
    Record<"loss" | "late" | "slowDisk" | "crash" | "ambush" | "fault" | "change" | "transfer" | "work", number>
  >;
  #nowMs = 0;
  #steps = 0;
  #reads = 0;

  constructor(seed: number) {
    const random = (this.#random = seededRandom(seed));
    const upTo = (most: number): number => (random() < 0.3 ? 0 : random() * most);
    const limits = { pendingMax: this.#pick([4, 16, 128]), snapshotEvery: this.#pick([5, 20, 100]) };
    const sizes = { batchBytes: this.#pick([1, 100, 4_000]), windowBytes: this.#pick([100, 4_000]) };
    const entriesMax = limits.pendingMax + limits.snapshotEvery + this.#pick([0, 200]);
    const settings = { ...RAFT_PRESETS.lan, ...limits, ...sizes, entriesMax, leaseReads: random() < 0.3 };
    const voters = IDS.slice(0, this.#pick([1, 2, 3, 3, 3, 3, 4, 5, 5]));
    this.#members = IDS.map((id) => new Machine({ id, settings, random, lingerMs: 10 }, voters));
    for (const member of this.#members) member.clockRate = 1 + random() * 0.019;
    this.#judge = new Judge(this.#members);
    const faults = {
      loss: upTo(0.2),
      late: upTo(0.1),
      slowDisk: upTo(0.1),
      crash: upTo(0.01),
      ambush: upTo(0.7),
      fault: upTo(0.02),
    };
    this.#odds = { ...faults, change: upTo(0.04), transfer: upTo(0.02), work: 0.05 + random() * 0.6 };
  }

  run(): RunResult {
    let [broken, recoveryMs]: [RunResult["broken"], number] = [null, 0];
    try {
      this.#pass(FAULTS_MS);
      recoveryMs = this.#recover();
      this.#disturb();
    } catch (error) {
      broken = {
        invariant: error instanceof Breach ? error.invariant : "nothing throws",
        what: String(error),
        atMs: this.#nowMs,
      };
    }
    const { committed, leaders } = this.#judge;
    const operations = committed.length + this.#reads;
    return { broken, steps: this.#steps, operations, terms: leaders.size, recoveryMs, journal: this.#journal };
  }

  get #leader(): Machine | undefined {
    return this.#members.find(({ raft, isUp }) => isUp && raft.role === "leader");
  }

  #recover(): number {
    this.#odds = { loss: 0, late: 0, slowDisk: 0, crash: 0, ambush: 0, fault: 0, change: 0, transfer: 0, work: 0 };
    this.#pass(2_500);
    while (!this.#areAgreed()) {
      if (this.#nowMs > FAULTS_MS + RECOVERY_MS) throw new Breach("recovery", "they do not agree although all is well");
      this.#pass(50);
    }
    return this.#nowMs - FAULTS_MS;
  }

  #areAgreed(): boolean {
    const log = this.#leader?.raft.log;
    if (log === undefined || log.configuration.outgoing.length > 0) return false;
    return membersOf(log.configuration).every((id) => this.#member(id).raft.log.applied === log.lastIndex);
  }

  /** A deaf follower deposes nobody, and a deaf leader gives way. */
  #disturb(): void {
    const leader = this.#leader as Machine;
    const { term, log } = leader.raft;
    const [follower, third] = log.configuration.voters.filter((id) => id !== leader.id);
    if (follower === undefined || third === undefined) return;
    this.#cut([leader], [this.#member(follower)], 700);
    this.#pass(900);
    if (this.#leader?.raft.term !== term) throw new Breach("a healthy leader stays", `${follower} has deposed it`);
    this.#cut(this.#members, [leader], 500);
    this.#pass(500);
    if (leader.raft.role === "leader") throw new Breach("check-quorum", `${leader.id} leads although it hears nobody`);
  }

  #pass(ms: number): void {
    for (const untilMs = this.#nowMs + ms; this.#nowMs < untilMs; this.#nowMs += STEP_MS) {
      for (const act of this.#agenda[this.#nowMs / STEP_MS] ?? []) act();
      if (this.#random() < this.#odds.fault)
        this.#harm(this.#pick([this.#leader, undefined]) ?? this.#pick(this.#members));
      for (const member of this.#members) if (member.isUp && member.pausedUntilMs <= this.#nowMs) this.#turn(member);
    }
  }

  #turn(member: Machine): void {
    const nowMs = this.#nowMs * member.clockRate;
    if (!this.#use(member, nowMs) && !member.isTouched && nowMs < member.raft.wakeAtMs) return;
    member.isTouched = false;
    member.raft.tick(nowMs);
    this.#steps++;
    const ready = member.ready(nowMs);
    this.#judge.ready(member, ready);
    member.compactIfDue();
    this.#reads += ready.reads.length;
    // The worst moment: a leader has appended its first entry, or a configuration, and nobody has it yet.
    const isTender = member.raft.role === "leader" && ready.write?.entries.some(({ type }) => type !== "command");
    if (isTender && this.#random() < this.#odds.ambush) this.#isolate(member);
    for (const message of ready.messages) this.#send(member, message);
    if (ready.write !== null && this.#random() < this.#odds.crash) this.#crash(member);
    else this.#sync(member);
  }

  /** Returns whether anybody has asked it for anything. */
  #use({ raft }: Machine, nowMs: number): boolean {
    const { work, change, transfer } = this.#odds;
    const draw = this.#random() * (raft.role === "leader" ? 1 : 8);
    if (draw < work * 0.6) raft.propose({ type: "command", data: DATA }, nowMs);
    else if (draw < work) raft.read({ id: this.#judge.beginRead(), isPatient: this.#random() < 0.5 }, nowMs);
    else if (draw < work + transfer) raft.transfer(this.#pick(IDS), nowMs);
    else if (draw < work + transfer + change) {
      const voters = IDS.filter(() => this.#random() < 0.6);
      const learners = IDS.filter((id) => !voters.includes(id) && this.#random() < 0.5);
      if (raft.reconfigure({ voters, learners, version: 0 }, nowMs)) this.#note(`${raft.id} wants ${voters.join("")}`);
    } else return false;
    return true;
  }

  #sync(member: Machine): void {
    const [{ raft }, count] = [member, member.unsynced.length];
    if (member.isSyncing || count === 0) return;
    member.isSyncing = true;
    this.#later(this.#random() < this.#odds.slowDisk ? this.#random() * 200 : 0, () => {
      if (member.raft !== raft || !member.isUp) return;
      member.isSyncing = false;
      for (const message of member.sync(count)) this.#send(member, message);
      this.#sync(member);
    });
  }

  #send(from: Machine, message: Message): void {
    this.#judge.sent(from, message);
    if (message.to === from.id) return this.#deliver(message);
    // A leader that has handed over does not hear what comes of it.
    if (message.body.type === "timeoutNow" && this.#odds.ambush > 0.4) this.#cut(this.#members, [from], 200);
    const { loss, late } = this.#odds;
    if ((from.cutUntilMs.get(message.to) ?? 0) > this.#nowMs) return;
    if (this.#random() >= loss) this.#later(this.#random() * 8, () => this.#deliver(message));
    if (this.#random() < late) this.#later(this.#random() ** 2 * 1_000, () => this.#deliver(message));
  }

  #deliver(message: Message): void {
    const member = this.#member(message.to);
    if (!member.isUp) return;
    if (member.pausedUntilMs > this.#nowMs)
      return this.#later(member.pausedUntilMs - this.#nowMs, () => this.#deliver(message));
    member.isTouched = true;
    this.#judge.step(member, message, this.#nowMs * member.clockRate);
  }

  #harm(member: Machine): void {
    const some = (): Machine[] => this.#members.filter(() => this.#random() < 0.5);
    this.#pick([
      () => this.#crash(member),
      () => some().forEach((each) => this.#crash(each)),
      () => this.#isolate(member),
      () => this.#cut(some(), some(), this.#random() * 1_200),
      () =>
        this.#note(
          `${member.id} stands still until ${Math.round((member.pausedUntilMs = this.#nowMs + this.#random() * 800))}`,
        ),
    ])();
  }

  #isolate(member: Machine): void {
    const forMs = this.#random() * 900;
    const others = this.#members.filter(() => this.#random() < 0.85);
    this.#cut([member], others, forMs);
    this.#cut(others, [member], forMs);
  }

  #cut(from: readonly Machine[], to: readonly Machine[], forMs: number): void {
    this.#note(
      `nothing gets from ${from.map(({ id }) => id).join("")} to ${to.map(({ id }) => id).join("")} for ${Math.round(forMs)} ms`,
    );
    for (const one of from) for (const { id } of to) one.cutUntilMs.set(id, this.#nowMs + forMs);
  }

  /** Any number of the writes under way have reached the disk. */
  #crash(member: Machine): void {
    if (!member.isUp) return;
    this.#note(`${member.id} crashes`);
    member.sync(Math.floor(this.#random() * (member.unsynced.length + 1)));
    member.crash();
    member.isSyncing = false;
    this.#later(this.#random() ** 3 * 1_000, () => member.start(this.#nowMs * member.clockRate));
  }

  #later(ms: number, act: () => void): void {
    (this.#agenda[Math.floor((this.#nowMs + ms) / STEP_MS) + 1] ??= []).push(act);
  }

  #member(id: string): Machine {
    return this.#members[IDS.indexOf(id)] as Machine;
  }

  #pick<Value>(values: readonly Value[]): Value {
    return values[Math.floor(this.#random() * values.length)] as Value;
  }

  #note(what: string): void {
    this.#journal.push(`${this.#nowMs} ${what}`);
  }
}
