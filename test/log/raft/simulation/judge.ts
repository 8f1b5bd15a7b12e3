/** What must hold after every step of a group (figure 3 of the Raft paper, and more), judged without the core's own arithmetic. */
import type { Entry, Message, Position, Ready, Saved } from "../../../../machines/raft/messages.js";
import type { Raft } from "../../../../machines/raft/raft.js";
import { type CoreMember, STATE_ENTRIES } from "./core-member.js";

export class Breach extends Error {
  readonly invariant: string;

  constructor(invariant: string, what: string) {
    super(what);
    this.invariant = invariant;
  }
}

export class Judge {
  /** All that anybody has applied, and the raft term of who did first. */
  readonly committed: { readonly entry: Entry; readonly inTerm: number }[] = [];
  readonly leaders = new Map<number, string>();
  readonly #members: readonly CoreMember[];
  /** By index: every entry that was ever there. */
  readonly #entries: { readonly entry: Entry; readonly afterTerm: number }[][] = [];
  readonly #commits = new WeakMap<Raft, number>();
  readonly #votes = new Map<string, string>();
  /** How much was committed when each read began. */
  readonly #reads: number[] = [];

  constructor(members: readonly CoreMember[]) {
    this.#members = members;
  }

  /** Returns its id. */
  beginRead(): number {
    return this.#reads.push(this.committed.length) - 1;
  }

  step({ raft }: CoreMember, message: Message, nowMs: number): void {
    const { term, heardMs, wakeAtMs, role } = raft;
    raft.step(message, nowMs);
    if (raft.hasForgotten) throw new Breach("durability", `${raft.id} lacks what its leader takes it to have`);
    if (message.body.type !== "preVote") return;
    const isChanged =
      raft.term !== term || raft.heardMs !== heardMs || (role === "follower" && raft.wakeAtMs > wakeAtMs);
    if (isChanged) throw new Breach("a pre-vote changes nothing", `that of ${message.from} has changed ${raft.id}`);
  }

  ready(member: CoreMember, { write, committed, reads }: Ready): void {
    const { raft, id } = member;
    if (raft.role === "leader" && this.leaders.get(raft.term) !== id) this.#elected(raft);
    for (const entry of write?.entries ?? []) this.#matches(raft, entry);
    if (raft.log.commit < (this.#commits.get(raft) ?? 0) || raft.log.commit > raft.log.lastIndex) {
      throw new Breach("monotone commit", `${id} went from ${this.#commits.get(raft)} to ${raft.log.commit}`);
    }
    this.#commits.set(raft, raft.log.commit);
    if (committed.length > 0 || write?.snapshot) this.#applied(member, committed);
    const stale = reads.find((read) => read.index < (this.#reads[read.id] ?? 0));
    if (stale) throw new Breach("reads are current", `${id} reads at ${stale.index}, after ${this.#reads[stale.id]}`);
  }

  sent({ disk, id }: CoreMember, { to, term, body }: Message): void {
    const { hardState } = disk;
    const vote = body.type === "vote" ? id : body.type === "voteReply" && body.isGranted ? to : null;
    if (vote === null && body.type !== "appended") return;
    const isKept = body.type === "appended" ? lastOf(disk).index >= body.index : hardState.vote === vote;
    if (hardState.term < term || (hardState.term === term && !isKept)) {
      throw new Breach("durable before promised", `${id} sent ${body.type} of term ${term}, which its disk lacks`);
    }
    if (vote === null) return;
    if ((this.#votes.get(id + term) ?? vote) !== vote) throw new Breach("one vote a term", `${id} in term ${term}`);
    this.#votes.set(id + term, vote);
  }

  #elected({ id, term, log }: Raft): void {
    if (this.leaders.has(term)) throw new Breach("one leader a term", `${id} and ${this.leaders.get(term)} in ${term}`);
    this.leaders.set(term, id);
    const entry = this.committed.findLast(({ inTerm }) => inTerm < term)?.entry;
    if (entry !== undefined && entry.index >= log.firstIndex && log.at(entry.index) !== entry) {
      throw new Breach("leader completeness", `${id} leads term ${term} without entry ${entry.index}`);
    }
  }

  #matches({ id, log }: Raft, entry: Entry): void {
    const afterTerm = log.termAt(entry.index - 1);
    const all = (this.#entries[entry.index] ??= []);
    const known = all.find((each) => each.entry.term === entry.term);
    if (known === undefined) all.push({ entry, afterTerm });
    else if (known.entry !== entry || known.afterTerm !== afterTerm || log.at(entry.index) !== entry) {
      throw new Breach("log matching", `${id} has another log up to ${entry.index} of term ${entry.term}`);
    }
  }

  #applied({ raft, state }: CoreMember, entries: readonly Entry[]): void {
    const before = this.committed.length;
    for (const entry of entries)
      if (entry.index > this.committed.length) this.committed.push({ entry, inTerm: raft.term });
    const expected = this.committed.slice(Math.max(0, raft.log.applied - STATE_ENTRIES), raft.log.applied);
    const isRight = expected.every(({ entry }, place) => state[place] === entry);
    if (!isRight || entries.some((entry) => this.committed[entry.index - 1]?.entry !== entry)) {
      throw new Breach("state-machine safety", `${raft.id} has applied something else up to ${raft.log.applied}`);
    }
    if (this.committed.length > before) this.#isSafe(entries.at(-1) as Entry);
  }

  /** If all lost their power now, nobody could be elected without this entry. */
  #isSafe(entry: Entry): void {
    for (const { id, disk } of this.#members) {
      if (disk.snapshot.index >= entry.index || disk.entries.includes(entry)) continue;
      const willing = this.#members.filter((each) => !isAfter(lastOf(each.disk), lastOf(disk)));
      const wins = (voters: readonly string[]): boolean =>
        voters.length === 0 || 2 * willing.filter((each) => voters.includes(each.id)).length > voters.length;
      const { configuration } = disk.entries.findLast((each) => each.type === "configuration") ?? disk.snapshot;
      if (wins(configuration.voters) && wins(configuration.outgoing)) {
        throw new Breach("leader completeness", `${id} could be elected without the committed entry ${entry.index}`);
      }
    }
  }
}

function lastOf({ entries, snapshot }: Saved): Position {
  return entries.at(-1) ?? snapshot;
}

function isAfter(one: Position, other: Position): boolean {
  return one.term > other.term || (one.term === other.term && one.index > other.index);
}
