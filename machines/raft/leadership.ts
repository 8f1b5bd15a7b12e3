/**
 * One raft term as its leader has it: replication, commits, reads, changes of members, and handing over.
 *
 * RA6. Only an entry of the own term is committed by counting who has it (Raft paper, figure 8).
 * RA7. A read is answered after a majority has answered a heartbeat that was sent after the read came, and after the first
 *      commit of the term (Ongaro's thesis, 6.4).
 * RA8. A configuration is appended only when the one before it is committed.
 */
import { CLOCK_DRIFT } from "../log/holding.js";
import { agreed, areSame, configurationOf, isMajority, isVoter, type Membership, membersOf } from "./configuration.js";
import type { EntryLog } from "./entry-log.js";
import type { Body, BodyOf, EntryContent, Proposal } from "./messages.js";
import { Progress } from "./progress.js";
import type { RaftOptions, Seat } from "./seat.js";

/** Heartbeats in which nothing happened, after which a group rests. */
const IDLE_BEATS = 3;

export class Leadership {
  readonly peers = new Map<string, Progress>();
  readonly #seat: Seat;
  readonly #log: EntryLog;
  readonly #options: RaftOptions;
  /** Up to where the own disk was asked to have the log, and has it. */
  #writing = 0;
  #durable = 0;
  #round = 0;
  #isRoundDue = false;
  #beatAtMs: number;
  #tellAtMs = Infinity;
  #idleBeats = 0;
  /** The first round that told others to rest. */
  #restRound = Infinity;
  #reads: { readonly from: string; readonly id: number; readonly round: number }[] = [];
  /** The round that will lengthen the lease for reads. */
  #leasing: { readonly round: number; readonly untilMs: number } | null = null;
  #leaseUntilMs = -Infinity;
  /** Somebody was told to campaign, and may be elected at any time. */
  #hasOffered = false;
  #transfer: { readonly heir: string; readonly untilMs: number; isOffered: boolean } | null = null;

  constructor(seat: Seat, nowMs: number) {
    this.#seat = seat;
    this.#log = seat.log;
    this.#options = seat.options;
    this.#beatAtMs = nowMs + seat.options.settings.heartbeatMs;
    this.#meetPeers();
    this.#append({ type: "noop" });
  }

  get wakeAtMs(): number {
    return Math.min(this.#beatAtMs, this.#tellAtMs);
  }

  /** Whether a majority was heard lately: check-quorum. */
  get hasQuorum(): boolean {
    return isMajority(this.#log.configuration, (member) => this.#isHeard(member));
  }

  get isRemoved(): boolean {
    return !isVoter(this.#log.configuration, this.#options.id) && this.#mayReconfigure;
  }

  /** The other voter that could take over soonest. */
  get bestHeir(): string | undefined {
    const others = this.#log.configuration.voters.filter((each) => this.peers.has(each) && this.#isHeard(each));
    return others.toSorted((a, b) => this.#matchOf(b) - this.#matchOf(a))[0];
  }

  /** Whether commits would not have to wait for it. */
  isCaughtUp(member: string): boolean {
    const isNear = this.#matchOf(member) >= this.#log.commit - this.#options.settings.pendingMax;
    return this.peers.get(member)?.flow === "replicate" && this.#isHeard(member) && isNear;
  }

  /** All who answer have the entries up to here. */
  get leastMatch(): number {
    return Math.min(...Array.from(this.peers, ([member, { match }]) => (this.#isHeard(member) ? match : Infinity)));
  }

  wake(nowMs: number): void {
    this.#idleBeats = 0;
    this.#restRound = Infinity;
    this.#beatAtMs = Math.min(this.#beatAtMs, nowMs + this.#options.settings.heartbeatMs);
  }

  propose({ type, data }: Proposal, from: string): boolean {
    const isFull = this.#log.lastIndex - this.#log.commit >= this.#options.settings.pendingMax;
    if (isFull || this.#transfer !== null) return false;
    this.#log.push({ index: this.#log.lastIndex + 1, term: this.#seat.term, type, data });
    this.#awaitedBy(from);
    return true;
  }

  reconfigure(next: Membership): boolean {
    const { voters, outgoing } = this.#log.configuration;
    if (!this.#mayReconfigure || outgoing.length > 0 || this.#transfer !== null) return false; // RA8
    if (next.voters.length === 0 || next.voters.length > this.#options.settings.membersMax) return false;
    const configuration = { ...configurationOf(next), outgoing: areSame(voters, next.voters) ? [] : voters };
    this.#append({ type: "configuration", configuration });
    return true;
  }

  read(from: string, { id, isPatient }: BodyOf<"read">, nowMs: number): void {
    this.#awaitedBy(from);
    if (nowMs < this.#leaseUntilMs && !this.#hasOffered) return this.#answer(from, id);
    this.#reads.push({ from, id, round: this.#round + 1 }); // RA7
    this.#isRoundDue ||= !isPatient;
  }

  /** Takes no proposals until the heir has all entries and has campaigned, or an election timeout is over. */
  transfer(heir: string, nowMs: number): void {
    const isFit = this.peers.has(heir) && this.#log.configuration.voters.includes(heir) && this.#isHeard(heir);
    if (isFit) this.#transfer ??= { heir, untilMs: nowMs + this.#options.settings.electionMaxMs, isOffered: false };
  }

  /** An answer in this term. */
  hear(from: string, body: Body): void {
    const peer = this.peers.get(from);
    if (peer !== undefined) peer.silentBeats = 0;
    if (body.type === "heartbeatReply") peer?.answered(body.round);
    else if (body.type === "rejected") peer?.rejected(body);
    else if (body.type === "chunkReply") peer?.chunkTaken(body);
    else if (body.type === "appended") {
      if (from === this.#options.id) this.#durable = body.index;
      peer?.appended(body.index);
      this.#commit();
    }
  }

  tick(nowMs: number): void {
    if (nowMs < this.#beatAtMs) return;
    if (this.#transfer !== null && nowMs >= this.#transfer.untilMs) this.#transfer = null;
    if (!this.#isIdle) this.wake(nowMs);
    else if (++this.#idleBeats === IDLE_BEATS) this.#restRound = this.#round + 1;
    const rests = this.#idleBeats > IDLE_BEATS && this.#allPresent(({ round }) => round >= this.#restRound);
    this.#beatAtMs = rests ? Infinity : nowMs + this.#options.settings.heartbeatMs;
    if (rests) return;
    for (const peer of this.peers.values()) peer.beat();
    this.#isRoundDue = true;
  }

  /** Sends what has come together since the last time. */
  flush(nowMs: number): void {
    for (const [member, peer] of this.peers) {
      for (let body = peer.take(); body !== null; body = peer.take()) this.#seat.send(member, body);
    }
    if (this.#writing < this.#log.lastIndex) {
      this.#writing = this.#log.lastIndex;
      this.#seat.send(this.#options.id, { type: "appended", index: this.#writing }); // RA4
    }
    if (this.#isRoundDue) this.#beginRound(nowMs);
    this.#tellCommit(nowMs);
    if (this.#reads.length > 0 || this.#leasing !== null) this.#confirm();
    this.#offer();
  }

  get #hasCommitted(): boolean {
    return this.#log.termAt(this.#log.commit) === this.#seat.term;
  }

  get #mayReconfigure(): boolean {
    return this.#hasCommitted && this.#log.configuration === this.#log.committedConfiguration;
  }

  get #isIdle(): boolean {
    const { commit, lastIndex } = this.#log;
    const isBusy = commit < lastIndex || this.#reads.length > 0 || this.#transfer !== null;
    return this.#options.isAbsent !== undefined && !isBusy && this.#allPresent(({ match }) => match === lastIndex);
  }

  #allPresent(holds: (peer: Progress) => boolean): boolean {
    return [...this.peers].every(([member, peer]) => holds(peer) || this.#options.isAbsent?.(member));
  }

  #isHeard(member: string): boolean {
    const { heartbeatMs, electionMaxMs } = this.#options.settings;
    return (this.peers.get(member)?.silentBeats ?? 0) * heartbeatMs <= electionMaxMs;
  }

  #matchOf(member: string): number {
    return member === this.#options.id ? this.#durable : (this.peers.get(member)?.match ?? 0);
  }

  #awaitedBy(member: string): void {
    const peer = this.peers.get(member);
    if (peer !== undefined) peer.awaited = this.#log.lastIndex;
  }

  #append(content: EntryContent): void {
    this.#log.push({ index: this.#log.lastIndex + 1, term: this.#seat.term, ...content });
    if (content.type === "configuration") this.#meetPeers();
  }

  #meetPeers(): void {
    const { id, settings } = this.#options;
    const members = membersOf(this.#log.configuration);
    for (const member of this.peers.keys()) if (!members.includes(member)) this.peers.delete(member);
    for (const member of members) {
      if (member !== id && !this.peers.has(member)) this.peers.set(member, new Progress(this.#log, settings));
    }
  }

  #commit(): void {
    const { configuration } = this.#log;
    const index = agreed(configuration, (member) => this.#matchOf(member));
    if (this.#log.termAt(index) === this.#seat.term) this.#log.commitTo(index); // RA6
    if (configuration.outgoing.length > 0 && this.#mayReconfigure) {
      this.#append({ type: "configuration", configuration: configurationOf(configuration) }); // RA8
    }
  }

  #beginRound(nowMs: number): void {
    const { leaseReads, electionMinMs } = this.#options.settings;
    this.#isRoundDue = false;
    this.#round++;
    if (leaseReads) this.#leasing ??= { round: this.#round, untilMs: nowMs + electionMinMs * (1 - CLOCK_DRIFT) };
    for (const [member, peer] of this.peers) this.#heartbeat(member, peer);
  }

  #heartbeat(member: string, peer: Progress): void {
    const commit = Math.min(peer.match, this.#log.commit); // RA5
    const rests = this.#round >= this.#restRound && commit === this.#log.lastIndex;
    peer.told = Math.max(peer.told, commit);
    this.#seat.send(member, { type: "heartbeat", commit, round: this.#round, rests });
  }

  #tellCommit(nowMs: number): void {
    const atMs = Math.min(this.#tellAtMs, nowMs + (this.#options.lingerMs ?? 0));
    this.#tellAtMs = Infinity;
    for (const [member, peer] of this.peers) {
      if (peer.told >= Math.min(peer.match, this.#log.commit)) continue;
      if (nowMs >= atMs || peer.told < peer.awaited) this.#heartbeat(member, peer);
      else this.#tellAtMs = atMs;
    }
  }

  #confirm(): void {
    if (!this.#hasCommitted) return; // RA7
    const confirmed = agreed(this.#log.configuration, (member) => this.peers.get(member)?.round ?? this.#round);
    for (const { from, id, round } of this.#reads) if (round <= confirmed) this.#answer(from, id);
    this.#reads = this.#reads.filter(({ round }) => round > confirmed);
    if (this.#leasing === null || this.#leasing.round > confirmed) return;
    this.#leaseUntilMs = this.#leasing.untilMs;
    this.#leasing = null;
  }

  #answer(to: string, id: number): void {
    this.#seat.send(to, { type: "readReply", id, index: this.#log.commit });
  }

  #offer(): void {
    const transfer = this.#transfer;
    if (transfer === null || transfer.isOffered || this.#matchOf(transfer.heir) < this.#log.lastIndex) return;
    transfer.isOffered = this.#hasOffered = true;
    this.#seat.send(transfer.heir, { type: "timeoutNow" });
  }
}
