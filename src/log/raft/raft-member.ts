/** One member from its start to its end: wires its groups to one write-ahead log, one link to each peer and one timer. */
import { areSame, configurationOf, hasVotersOf, isMajority, membersOf } from "../../../machines/raft/configuration.js";
import { founded, type Message, type Ready, type Saved } from "../../../machines/raft/messages.js";
import { type Presence, Roster, type RosterFact } from "../../../machines/raft/roster.js";
import type { RaftMemberError } from "../../base/errors.js";
import type { LogReader } from "../log.js";
import { codeOf } from "../../base/mishaps.js";
import { failures } from "./failures.js";
import type { Group } from "./group.js";
import { asSuperseded, historyOf, type Identity, isSuperseded, newIdentity } from "./identity.js";
import { Links, type LinksPort } from "./links.js";
import { LogGroup, type LogGroupPort } from "./log-group.js";
import { OpenRaftLog, type OpenRaftLogPort } from "./open-raft-log.js";
import type { ResolvedRaftOptions } from "./options.js";
import { ROSTER, RosterGroup, type RosterPort } from "./roster-group.js";
import type { Disk } from "./storage/disk.js";
import { Wal, type WalPort } from "./storage/wal.js";
import { DiskRoom } from "./storage/disk-room.js";
import { WalErasure } from "./storage/wal-erasure.js";
import type { Contents } from "./storage/wal-format.js";
import { Turns } from "./turns.js";

export class RaftMember implements LinksPort, LogGroupPort, OpenRaftLogPort, RosterPort, WalPort {
  readonly options: ResolvedRaftOptions;
  readonly disk: Disk;
  readonly turns: Turns;
  readonly wal: Wal;
  readonly room: DiskRoom = new DiskRoom(this);
  readonly logs = new Map<string, LogGroup>();
  /** Called after each turn, and at the end. */
  readonly watchers = new Set<() => void>();
  /** Resolves when it has read its folder, or cannot. */
  readonly started: Promise<void>;
  /** Resolves when the folder is free again. */
  readonly ended: Promise<RaftMemberError>;
  /** These two are there once it `isRunning`. */
  rosterGroup!: RosterGroup;
  links!: Links;
  readonly #readers = new Map<string, Set<OpenRaftLog>>();
  readonly #erasure: WalErasure;
  #end!: (error: RaftMemberError) => void;
  #error: RaftMemberError | null = null;
  #isRunning = false;
  #bootMs = 0;
  #mark = 0;

  constructor(options: ResolvedRaftOptions, disk: Disk) {
    this.options = options;
    this.disk = disk;
    this.wal = new Wal(this);
    this.#erasure = new WalErasure({
      clock: options.clock,
      length: () => this.wal.length,
      rewrite: () => this.#rewrite(),
    });
    const threw = (error: unknown): void => this.fail(failures.bug(options, error));
    this.turns = new Turns({ clock: options.clock, ended: () => this.#endTurn(), threw });
    this.ended = new Promise((resolve) => (this.#end = resolve));
    this.started = this.#start().catch((error: unknown) =>
      this.fail(codeOf(error) === "TRANSPORT_CLOSED" ? failures.cutOff(options) : failures.disk(options, error)),
    );
  }

  /** It has read its folder, and has not ended. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Why it has ended; null before that. */
  get error(): RaftMemberError | null {
    return this.#error;
  }

  get groups(): readonly Group[] {
    return [this.rosterGroup, ...this.logs.values()];
  }

  open(name: string, reader: LogReader): OpenRaftLog {
    const open = new OpenRaftLog(this, name, reader);
    const [error, group, others] = [this.#error, this.logs.get(name), this.#readers.get(name)];
    this.#readers.set(name, (others ?? new Set()).add(open));
    if (error !== null) this.options.clock.defer(() => open.fail(error));
    else if (group !== undefined) open.attach(group);
    else if (this.#isRunning && others === undefined) this.rosterGroup.command({ type: "found", log: name });
    return open;
  }

  /** Ends all terms in this process. */
  dismissReaders(error: Error): void {
    for (const open of this.#allReaders) open.fail(error);
  }

  fail(error: RaftMemberError): void {
    if (this.#error !== null) return;
    // Whoever waits for its start is told by the error itself.
    const isExpected = error.reason === "closed" || (!this.#isRunning && this.watchers.size + this.#readers.size > 0);
    if (this.#isRunning && error.reason === "closed") this.#erasure.flush();
    this.#erasure.stop();
    if (this.#isRunning) this.links.close();
    this.#error = error;
    this.#isRunning = false;
    this.turns.stop();
    this.dismissReaders(error);
    for (const look of this.watchers) look();
    if (!isExpected) this.options.onWarning(error);
    void this.#freeFolder(error);
  }

  // What its parts need

  get isEstablished(): boolean {
    return this.rosterGroup.raft.log.commit > 0;
  }

  /** True while a member that may not create a cluster has received nothing. It asks for no votes, so it never leads. */
  get isWaitingForData(): boolean {
    return !this.options.bootstrap && this.isEmpty;
  }

  get isEmpty(): boolean {
    return this.rosterGroup.raft.log.lastIndex === 0;
  }

  get isConfirmed(): boolean {
    return this.rosterGroup.surePresence !== 0;
  }

  get isOnlyVoter(): boolean {
    return isMajority(this.rosterGroup.raft.log.configuration, (member) => member === this.options.member);
  }

  /** An only voter would confirm itself at once. It first listens for other histories, so that a loser accepts no write. */
  get isListeningForRivals(): boolean {
    const { clock, settings, transport } = this.options;
    if (transport === null || clock.now() >= this.#bootMs + settings.electionMaxMs) return false;
    return this.isOnlyVoter && historyOf(this.links.identity) !== null;
  }

  get areLogsInShape(): boolean {
    const { wanted } = this.rosterGroup.roster;
    return [...this.logs.values()].every(({ raft }) => hasVotersOf(raft.log.committedConfiguration, wanted));
  }

  isRemoved(member: string): boolean {
    const { roster, raft } = this.rosterGroup;
    const { committedConfiguration } = raft.log;
    return roster.former.includes(member) && !membersOf(committedConfiguration).includes(member);
  }

  contents(): Contents {
    return { identity: this.links.identity, groups: new Map(this.groups.map(({ name, raft }) => [name, raft.saved])) };
  }

  met(identity: Identity): void {
    this.wal.writeIdentity(identity);
  }

  /** An only voter stays stopped: after a restart while the winner is down, nothing else would keep it from leading. */
  supersede(winner: string): void {
    if (this.isOnlyVoter) this.wal.closeWith(asSuperseded(this.links.identity));
    this.fail(failures.superseded(this.options, winner));
  }

  stir(): void {
    this.turns.stir();
  }

  newMark(): number {
    return (this.#mark += 2);
  }

  closed(open: OpenRaftLog): void {
    const readers = this.#readers.get(open.name);
    if (readers?.delete(open) === true && readers.size === 0) this.#readers.delete(open.name);
  }

  receive(name: string, message: Message): void {
    if (!this.#isRunning) return;
    const group = name === ROSTER ? this.rosterGroup : this.logs.get(name);
    const step = (to: Group | undefined): void => to?.step(message, this.options.clock.now());
    // The news of a log may have come just before its first message, and is applied at the end of this turn.
    if (group === undefined) this.options.clock.defer(() => step(this.logs.get(name)));
    else step(group);
  }

  carryOut(group: string, { write, messages, promises }: Ready): void {
    if (write !== null) this.wal.write(group, write);
    for (const message of messages) {
      if (message.body.type !== "preVote" || !this.isWaitingForData) this.links.send(group, message);
    }
    if (promises.length > 0) this.wal.whenDurable(() => this.#keep(group, promises)); // RA4
  }

  deliver(log: string): void {
    for (const open of this.#readers.get(log) ?? []) open.deliver();
  }

  erased(): void {
    this.#erasure.request();
  }

  checkpointFailed(error: Error): void {
    this.room.warn(`a second copy cannot be written or renamed (${error.message})`, error.cause);
    if (this.#isRunning) this.#erasure.retry();
  }

  learn(fact: RosterFact): void {
    if (fact.type === "wanted") this.reshape();
    else if (fact.type === "presence") this.#wakeLogs(fact.presence);
    else if (!this.logs.has(fact.log)) this.#found(fact.log, founded(configurationOf(fact.first)));
  }

  reshape(): void {
    for (const group of this.groups) group.reshape();
  }

  reconsider(): void {
    for (const open of this.#allReaders) open.reconsider();
  }

  get #allReaders(): readonly OpenRaftLog[] {
    return [...this.#readers.values()].flatMap((readers) => Array.from(readers));
  }

  async #start(): Promise<void> {
    const { identity, groups } = await this.wal.open(freshContents(this.options));
    if (this.#error !== null) return;
    if (isSuperseded(identity)) throw failures.superseded(this.options, null);
    this.#bootMs = this.options.clock.now();
    this.rosterGroup = new RosterGroup(this, { saved: groups.get(ROSTER) as Saved, bootMs: this.#bootMs });
    const others = membersOf(this.rosterGroup.raft.log.configuration).filter((each) => each !== identity.member);
    if (this.options.transport === null && others.length > 0) throw failures.notAlone(this.options, others);
    if (this.isWaitingForData && areSame(this.options.members, [identity.member]))
      throw failures.noCluster(this.options);
    this.links = new Links(this, identity);
    this.#isRunning = true;
    for (const [name, saved] of groups) if (name !== ROSTER) this.#add(name, saved);
    for (const log of this.#readers.keys()) if (!this.logs.has(log)) this.rosterGroup.command({ type: "found", log });
  }

  /** Nothing that was promised depends on how the file is closed. */
  async #freeFolder(reason: RaftMemberError): Promise<void> {
    await this.started;
    await this.wal.close().catch(() => {});
    this.#end(reason);
  }

  #found(name: string, saved: Saved): void {
    this.wal.write(name, saved);
    const { raft } = this.#add(name, saved);
    if (this.#readers.has(name)) raft.hurry(this.options.clock.now());
  }

  #add(name: string, saved: Saved): LogGroup {
    const group = new LogGroup(this, { name, saved, bootMs: this.#bootMs });
    this.logs.set(name, group);
    for (const open of this.#readers.get(name) ?? []) open.attach(group);
    return group;
  }

  /** A process has come or gone: groups that rest may lack a leader now, or have somebody to bring up to date. */
  #wakeLogs({ member }: Presence): void {
    const nowMs = this.options.clock.now();
    for (const group of this.logs.values()) {
      if (group.raft.leader === member) group.raft.hurry(nowMs);
      group.raft.wake(nowMs);
      group.touch();
    }
    this.reconsider();
  }

  #keep(group: string, promises: readonly Message[]): void {
    if (!this.#isRunning) return;
    for (const message of promises) {
      if (message.to === message.from) this.receive(group, message);
      else this.links.send(group, message);
    }
    this.stir();
  }

  #rewrite(): void {
    for (const group of this.logs.values()) group.compact();
    this.wal.rewrite();
  }

  #endTurn(): void {
    this.links.flush();
    this.wal.flush();
    for (const look of this.watchers) look();
  }
}

function freshContents(options: ResolvedRaftOptions): Contents {
  return {
    identity: newIdentity(options),
    groups: new Map([[ROSTER, founded(configurationOf(new Roster(options.members).wanted))]]),
  };
}
