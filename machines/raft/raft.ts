/**
 * One member of one Raft group (Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014). It never
 * acts: it is told messages and the time, and `ready` says what to write, send and apply.
 *
 * RA9. One vote a term, and only for a log that is not behind the own one.
 * RA10. A pre-vote changes nobody's term, vote or timer.
 * RA11. Whoever has heard a leader within the shortest election timeout helps nobody to replace it, unless it hands over.
 */
import { isMajority, isVoter, type Membership, union } from "./configuration.js";
import type { EntryLog } from "./entry-log.js";
import { Following } from "./following.js";
import { Leadership } from "./leadership.js";
import type { Body, BodyOf, Entry, Message, Proposal, Ready, Saved } from "./messages.js";
import { type RaftRole, type RaftRoleEvent, raftRoleTable } from "./roles.js";
import { type RaftOptions, Seat } from "./seat.js";

/** Terms without a leader lengthen the election timeout up to so many times: disks may be slower than it is. */
const PATIENCE_MAX = 8;

export class Raft {
  readonly id: string;
  readonly log: EntryLog;
  readonly #seat: Seat;
  #role: RaftRole = "follower";
  #leadership: Leadership | null = null;
  #following: Following | null = null;
  #votes: string[] = [];
  #heardMs: number;
  /** Infinity while it rests. */
  #electionAtMs = 0;
  #preVoteUntilMs = 0;
  #leaderlessTerms = 0;
  #hasForgotten = false;

  constructor(options: RaftOptions, saved: Saved, nowMs: number) {
    this.id = options.id;
    this.#seat = new Seat(options, saved);
    this.log = this.#seat.log;
    this.#heardMs = options.bootMs;
    const isAlone = isMajority(this.log.configuration, (member) => member === this.id);
    this.#electionAtMs = isAlone ? nowMs : nowMs + this.#timeoutMs();
  }

  get role(): RaftRole {
    return this.#role;
  }

  get term(): number {
    return this.#seat.term;
  }

  /** Null while it knows of none. */
  get leader(): string | null {
    return this.#leadership === null ? (this.#following?.leader ?? null) : this.id;
  }

  /** Null unless it leads. */
  get leadership(): Leadership | null {
    return this.#leadership;
  }

  /** When it last heard a leader, milliseconds. At a leader: no former one has confirmed a read that was asked after this. */
  get heardMs(): number {
    return this.#heardMs;
  }

  /** It lacks entries that it has acknowledged: its disk is not what it was, and it must not go on. */
  get hasForgotten(): boolean {
    return this.#hasForgotten;
  }

  /** When `tick` is due, milliseconds; Infinity while it rests. */
  get wakeAtMs(): number {
    return this.#leadership?.wakeAtMs ?? (this.#role === "preCandidate" ? this.#preVoteUntilMs : this.#electionAtMs);
  }

  get isSnapshotDue(): boolean {
    return this.log.applied - this.log.snapshot.index >= this.#seat.options.settings.snapshotEvery;
  }

  /** What may replace all of its writes. */
  get saved(): Saved {
    const { snapshot } = this.log;
    return { hardState: this.#seat.hardState, snapshot, entries: this.log.from(snapshot.index + 1) };
  }

  ready(nowMs: number): Ready {
    this.#leadership?.flush(nowMs);
    if (this.#leadership?.isRemoved === true) this.#retire(this.#leadership, nowMs);
    return this.#seat.take();
  }

  tick(nowMs: number): void {
    if (nowMs < this.wakeAtMs) return;
    if (this.#role === "preCandidate") return this.#move("preVote.lost");
    if (this.#leadership === null) return this.#missLeader(nowMs);
    this.#leadership.tick(nowMs);
    if (!this.#leadership.hasQuorum) this.#stepDown("quorum.lost", nowMs);
  }

  /** Ends a rest. */
  wake(nowMs: number): void {
    this.#leadership?.wake(nowMs);
    if (this.#electionAtMs === Infinity) this.#electionAtMs = nowMs + this.#timeoutMs();
  }

  /** There is no leader, as somebody else knows: campaigns as soon as it may (RA11). */
  hurry(nowMs: number): void {
    const atMs = Math.max(nowMs, this.#heardMs + this.#seat.options.settings.electionMinMs);
    if (this.#role === "follower") this.#electionAtMs = Math.min(this.#electionAtMs, atMs);
  }

  /** Returns whether it was appended or sent to the leader. Only its being committed says that it has arrived. */
  propose(proposal: Proposal, nowMs: number): boolean {
    return this.#request({ type: "propose", proposal }, this.id, nowMs);
  }

  /** Asks for a read index, in any role. `id` was never used by this member, also not before a restart. It may get lost. */
  read({ id, isPatient }: Omit<BodyOf<"read">, "type">, nowMs: number): boolean {
    return this.#request({ type: "read", id, isPatient }, this.id, nowMs);
  }

  /** Asks the leader to hand over. It may get lost. */
  transfer(heir: string, nowMs: number): boolean {
    return this.#request({ type: "transfer", heir }, this.id, nowMs);
  }

  /** Returns whether the change has begun: only at a leader, and one at a time. */
  reconfigure(next: Membership, nowMs: number): boolean {
    this.wake(nowMs);
    return this.#leadership?.reconfigure(next) ?? false;
  }

  /** Takes the state after all that `ready` has handed out as its snapshot. What slow members need is kept, up to the cap. */
  compact(state: readonly Entry[]): void {
    const { entriesMax, snapshotEvery, pendingMax } = this.#seat.options.settings;
    const needed = Math.min(this.log.applied - pendingMax, this.#leadership?.leastMatch ?? Infinity);
    this.log.compact(state, Math.max(needed, this.log.applied - (entriesMax - snapshotEvery - pendingMax)));
  }

  step(message: Message, nowMs: number): void {
    const { from, body } = message;
    switch (body.type) {
      case "propose":
      case "read":
      case "transfer":
      case "wake":
        return void this.#request(body, from, nowMs);
      case "readReply":
        return this.#seat.send(this.id, body);
      case "preVote":
        return this.#answerPreVote(message, body, nowMs);
      case "vote":
        return this.#answerVote(message, body, nowMs);
      case "append":
      case "chunk":
      case "heartbeat":
      case "timeoutNow":
        return this.#follow(message, nowMs);
      default:
        return this.#hearAnswer(message, nowMs);
    }
  }

  /** What only a leader can do is passed on to it, once. */
  #request(body: Body, from: string, nowMs: number): boolean {
    this.wake(nowMs);
    if (this.#leadership === null) {
      if (this.#following === null || from !== this.id) return false;
      this.#seat.send(this.#following.leader, body);
    } else if (body.type === "propose") return this.#leadership.propose(body.proposal, from);
    else if (body.type === "read") this.#leadership.read(from, body, nowMs);
    else if (body.type === "transfer") this.#leadership.transfer(body.heir, nowMs);
    return true;
  }

  // Following

  #follow({ from, term, body }: Message, nowMs: number): void {
    // The answer tells a former leader of the present term.
    if (term < this.term) return this.#seat.send(from, { type: "heartbeatReply", round: 0 });
    this.#learnTerm(term, nowMs);
    if (this.#role !== "follower") this.#move("leader.heard");
    this.#following ??= new Following(this.#seat, from);
    this.#leaderlessTerms = 0;
    this.#heardMs = nowMs;
    this.#electionAtMs = nowMs + this.#timeoutMs();
    if (body.type === "append") this.#seat.send(from, this.#following.append(body));
    else if (body.type === "chunk") this.#seat.send(from, this.#following.chunk(body));
    else if (body.type === "heartbeat") this.#answerHeartbeat(from, body);
    else if (this.#mayCampaign) this.#campaign("leadership.offered", nowMs);
  }

  #answerHeartbeat(leader: string, { commit, round, rests }: BodyOf<"heartbeat">): void {
    this.#hasForgotten ||= commit > this.log.lastIndex;
    if (this.#hasForgotten) return;
    this.log.commitTo(commit);
    if (rests && commit === this.log.lastIndex) this.#electionAtMs = Infinity;
    this.#seat.send(leader, { type: "heartbeatReply", round });
  }

  // Voting

  #isLoyal(nowMs: number): boolean {
    return this.#role === "leader" || nowMs < this.#heardMs + this.#seat.options.settings.electionMinMs; // RA11
  }

  #answerPreVote({ from, term }: Message, { last }: BodyOf<"preVote">, nowMs: number): void {
    this.wake(nowMs);
    const isGranted = term > this.term && !this.#isLoyal(nowMs) && !this.log.isAheadOf(last);
    this.#seat.send(from, { type: "preVoteReply", isGranted }, isGranted ? term : this.term); // RA10
    // Two that ask at the same moment would split the vote.
    if (isGranted && this.#role === "preCandidate" && from < this.id) this.#move("preVote.lost");
  }

  #answerVote({ from, term }: Message, { last, isTransfer }: BodyOf<"vote">, nowMs: number): void {
    if (this.#isLoyal(nowMs) && !isTransfer) return;
    this.#learnTerm(term, nowMs);
    const isFree = this.#seat.vote === "" || this.#seat.vote === from;
    const isGranted = term === this.term && isFree && !this.log.isAheadOf(last); // RA9
    if (isGranted) this.#voteFor(from, nowMs);
    else this.#seat.send(from, { type: "voteReply", isGranted, silentMs: 0 });
  }

  #voteFor(candidate: string, nowMs: number): void {
    this.#seat.vote = candidate;
    this.#electionAtMs = nowMs + this.#timeoutMs();
    this.#seat.send(candidate, { type: "voteReply", isGranted: true, silentMs: Math.floor(nowMs - this.#heardMs) });
  }

  // Campaigning

  /** A voter whose removal is not committed may be the only one that can be elected (Ongaro's thesis, 4.2.2). */
  get #mayCampaign(): boolean {
    return isVoter(this.log.configuration, this.id) || isVoter(this.log.committedConfiguration, this.id);
  }

  #missLeader(nowMs: number): void {
    this.#following = null;
    this.#electionAtMs = nowMs + this.#timeoutMs();
    if (!this.#mayCampaign) return this.#tellVoters({ type: "wake" }, this.term);
    this.#move("leader.silent");
    this.#preVoteUntilMs = nowMs + this.#seat.options.settings.preVoteMs;
    this.#tellVoters({ type: "preVote", last: this.log.last }, this.term + 1);
    if (this.#winsWith(this.id)) this.#campaign("preVote.won", nowMs);
  }

  #campaign(event: "preVote.won" | "leadership.offered", nowMs: number): void {
    this.#move(event);
    this.#beginTerm(this.term + 1);
    this.#voteFor(this.id, nowMs);
    this.#tellVoters({ type: "vote", last: this.log.last, isTransfer: event === "leadership.offered" }, this.term);
  }

  #hearAnswer({ from, term, body }: Message, nowMs: number): void {
    if (body.type === "preVoteReply" && body.isGranted) {
      const isAsked = this.#role === "preCandidate" && term === this.term + 1;
      if (isAsked && this.#winsWith(from)) this.#campaign("preVote.won", nowMs);
      return;
    }
    this.#learnTerm(term, nowMs);
    if (term !== this.term) return;
    if (body.type !== "voteReply") return this.#leadership?.hear(from, body);
    if (this.#role !== "candidate" || !body.isGranted) return;
    this.#heardMs = Math.max(this.#heardMs, nowMs - body.silentMs);
    if (this.#winsWith(from)) this.#lead(nowMs);
  }

  #winsWith(voter: string): boolean {
    this.#votes.push(voter);
    return isMajority(this.log.configuration, (member) => this.#votes.includes(member));
  }

  #tellVoters(body: Body, term: number): void {
    const { voters, outgoing } = this.log.configuration;
    for (const voter of union(voters, outgoing)) if (voter !== this.id) this.#seat.send(voter, body, term);
  }

  // Roles and terms

  #lead(nowMs: number): void {
    this.#move("vote.won");
    this.#leaderlessTerms = 0;
    this.#leadership = new Leadership(this.#seat, nowMs);
  }

  #retire({ bestHeir }: Leadership, nowMs: number): void {
    if (bestHeir !== undefined) this.#seat.send(bestHeir, { type: "timeoutNow" });
    this.#stepDown("voter.removed", nowMs);
  }

  #learnTerm(term: number, nowMs: number): void {
    if (term <= this.term) return;
    this.wake(nowMs);
    if (this.#role !== "follower") this.#stepDown("term.passed", nowMs);
    this.#beginTerm(term);
  }

  #beginTerm(term: number): void {
    this.#seat.term = term;
    this.#seat.vote = "";
    this.#following = null;
    this.#leaderlessTerms++;
  }

  #stepDown(event: RaftRoleEvent["type"], nowMs: number): void {
    if (this.#leadership !== null) this.#heardMs = nowMs;
    this.#leadership = null;
    this.#electionAtMs = nowMs + this.#timeoutMs();
    this.#move(event);
  }

  #move(event: RaftRoleEvent["type"]): void {
    const role = raftRoleTable[this.#role][event];
    if (role === undefined) throw new Error(`${event} cannot happen to a ${this.#role}`);
    this.#role = role;
    this.#votes = [];
  }

  #timeoutMs(): number {
    const { settings, random } = this.#seat.options;
    const patience = Math.min(PATIENCE_MAX, Math.max(1, this.#leaderlessTerms - 1));
    return patience * (settings.electionMinMs + random() * (settings.electionMaxMs - settings.electionMinMs));
  }
}
