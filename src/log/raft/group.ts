/** One Raft group at one member: carries out what the core says, for a state that its subclass keeps. */
import { nextMembership, type Way, without } from "../../../machines/raft/configuration.js";
import type { Entry, Message, Position, Proposal, Ready, Saved } from "../../../machines/raft/messages.js";
import { Raft } from "../../../machines/raft/raft.js";
import type { RaftOptions } from "../../../machines/raft/seat.js";
import type { RaftMemberError } from "../../base/errors.js";
import { failures } from "./failures.js";
import { randomNumber } from "./identity.js";
import type { ResolvedRaftOptions } from "./options.js";
import { Proposals } from "./proposals.js";
import { Reads } from "./reads.js";
import type { Turns, TurnTaker } from "./turns.js";

export interface GroupPort {
  readonly options: ResolvedRaftOptions;
  readonly turns: Turns;
  /** Writes and sends. */
  carryOut(group: string, ready: Ready): void;
  fail(error: RaftMemberError): void;
}

export interface GroupOptions extends Omit<RaftOptions, "id" | "random"> {
  readonly name: string;
  readonly saved: Saved;
}

export type Proposed = Position & Proposal;

/** Entries that take so many bytes are worth a snapshot, however few they are: they are in memory, and in each checkpoint. */
const WORTHWHILE_BYTES = 16_777_216;

export abstract class Group implements TurnTaker {
  readonly name: string;
  readonly raft: Raft;
  protected readonly proposals: Proposals;
  protected readonly reads: Reads;
  readonly #port: GroupPort;
  /** The raft term of the leader that it knew last; 0 for none. */
  #ledTerm = 0;
  /** As its leader, it has found the members as they are wanted. */
  #isInShape = false;
  /** Since the latest snapshot. */
  #appliedBytes = 0;

  constructor(port: GroupPort, { name, saved, ...rest }: GroupOptions) {
    const { member, settings, random, clock } = port.options;
    this.#port = port;
    this.name = name;
    this.raft = new Raft({ id: member, random, ...rest }, saved, clock.now());
    this.proposals = new Proposals(settings);
    this.reads = new Reads({ firstId: randomNumber(random), patienceMs: settings.electionMinMs });
    this.touch();
  }

  /** What its proposals are known by; 0 while it is to make none. */
  protected abstract get origin(): number;
  /** Where its members are to go. */
  protected abstract get way(): Way;
  protected abstract apply(entry: Proposed): void;
  /** The state as entries, for a snapshot; `restore` takes them. */
  protected abstract state(): readonly Entry[];
  protected abstract restore(state: readonly Entry[]): void;

  get wakeAtMs(): number {
    return Math.min(this.raft.wakeAtMs, this.proposals.wakeAtMs, this.reads.wakeAtMs);
  }

  /** Has it take a turn soon. */
  touch(): void {
    this.#port.turns.touch(this);
  }

  /** Other members may be wanted. */
  reshape(): void {
    this.#isInShape = false;
    this.touch();
  }

  step(message: Message, nowMs: number): void {
    this.raft.step(message, nowMs);
    this.touch();
  }

  propose(proposal: Proposal): void {
    this.proposals.add(proposal);
    this.touch();
  }

  /** Calls back when all that was committed before this call is applied here. */
  read(done: () => void): void {
    this.reads.add(done, { isPatient: false });
    this.touch();
  }

  transfer(heir: string): void {
    this.raft.transfer(heir, this.#port.options.clock.now());
    this.touch();
  }

  turn(nowMs: number): void {
    const { raft } = this;
    if (raft.hasForgotten) return this.#port.fail(failures.lostDisk(this.#port.options));
    raft.tick(nowMs);
    this.#followLeader();
    if (!this.#isInShape) this.#shape(nowMs);
    this.proposals.send(raft, this.origin, nowMs);
    this.reads.send(raft, nowMs);
    const ready = raft.ready(nowMs);
    this.#port.carryOut(this.name, ready);
    this.#apply(ready);
  }

  /** Makes the present state the snapshot, so that a checkpoint has nothing older. */
  compact(): void {
    this.#appliedBytes = 0;
    this.raft.compact(this.state());
  }

  #followLeader(): void {
    const ledTerm = this.raft.leader === null ? 0 : this.raft.term;
    if (ledTerm === this.#ledTerm) return;
    this.#ledTerm = ledTerm;
    this.#isInShape = false;
    this.proposals.repeat();
    this.reads.repeat();
  }

  /** Nobody gets a vote before it has caught up. */
  #shape(nowMs: number): void {
    const { leadership, log } = this.raft;
    if (leadership === null) return;
    const { way } = this;
    const areReady = without(way.wanted.voters, log.configuration.voters).every((each) => leadership.isCaughtUp(each));
    const mayVotersChange = way.mayVotersChange && areReady;
    const next = nextMembership(log.configuration, { ...way, mayVotersChange });
    if (next === null) this.#isInShape = mayVotersChange;
    else this.raft.reconfigure(next, nowMs);
  }

  #apply({ write, committed, reads }: Ready): void {
    if (write?.snapshot) this.restore(write.snapshot.entries);
    for (const entry of committed) {
      if (entry.type === "noop" || entry.type === "configuration") continue;
      if (this.proposals.committed(entry)) this.touch();
      this.#appliedBytes += entry.data.length;
      this.apply(entry);
    }
    if (this.raft.isSnapshotDue || this.#appliedBytes >= WORTHWHILE_BYTES) this.compact();
    for (const read of reads) this.reads.answered(read);
    this.reads.applied(this.raft.log.applied);
  }
}
