/**
 * What the members agree on about themselves, in a group of its own: who is to belong, which logs there are, and whose process is
 * present. A presence is named by the index of the entry that began it. Every command may come late, and twice.
 *
 * RA12. A group begins with the members that were wanted when its name was first committed here: the same for everybody.
 * RA13. A presence that has ended never goes on.
 */
import { type Membership, union, without } from "./configuration.js";

export interface Presence {
  readonly member: string;
  readonly number: number;
  /** Tells the processes of one member apart. */
  readonly boot: number;
  /** How long it lasts without a word, milliseconds. */
  readonly silenceMs: number;
  readonly isOver: boolean;
}

export type RosterCommand =
  | { readonly type: "found"; readonly log: string }
  /** Counts if `over` is the member's latest presence, which it ends: only one process at a time has a member's folder. */
  | ({ readonly type: "arrive"; readonly over: number } & Omit<Presence, "number" | "isOver">)
  | { readonly type: "expire"; readonly member: string; readonly number: number }
  /** Counts if `version` is that of what is wanted so far. */
  | ({ readonly type: "want" } & Membership);

/** A piece of the state: what a command comes to, and what snapshots are made of. */
export type RosterFact =
  | { readonly type: "log"; readonly log: string; readonly first: Membership }
  | { readonly type: "presence"; readonly presence: Presence }
  | { readonly type: "wanted"; readonly wanted: Membership; readonly former: readonly string[] };

export class Roster {
  wanted: Membership;
  /** Were members once. Their names are not used again. */
  former: readonly string[] = [];
  readonly logs = new Map<string, Membership>();
  /** The latest one of each member. */
  readonly presences = new Map<string, Presence>();

  constructor(founders: readonly string[]) {
    this.wanted = { voters: founders, learners: [], version: 0 };
  }

  get facts(): readonly RosterFact[] {
    return [
      { type: "wanted", wanted: this.wanted, former: this.former },
      ...Array.from(this.presences.values(), (presence) => ({ type: "presence", presence }) as const),
      ...Array.from(this.logs, ([log, first]) => ({ type: "log", log, first }) as const),
    ];
  }

  isPresent(member: string): boolean {
    return this.presences.get(member)?.isOver === false;
  }

  /** False, too, for a presence that has not been heard of here yet. */
  hasEnded(number: number): boolean {
    let isKnown = false;
    for (const presence of this.presences.values()) {
      if (presence.number === number) return presence.isOver;
      isKnown ||= presence.number > number;
    }
    return isKnown;
  }

  /** What the command at this index changes; null for nothing. */
  weigh(command: RosterCommand, index: number): RosterFact | null {
    if (command.type === "want") return this.#weighWish(command, index);
    if (command.type === "found") {
      return this.logs.has(command.log) ? null : { type: "log", log: command.log, first: this.wanted }; // RA12
    }
    const latest = this.presences.get(command.member);
    if (command.type === "expire") {
      const counts = latest?.number === command.number && !latest.isOver;
      return counts ? { type: "presence", presence: { ...latest, isOver: true } } : null;
    }
    const { member, boot, silenceMs, over } = command;
    if (over !== (latest?.number ?? 0)) return null;
    return { type: "presence", presence: { member, boot, silenceMs, number: index, isOver: false } }; // RA13
  }

  set(fact: RosterFact): void {
    if (fact.type === "log") this.logs.set(fact.log, fact.first);
    else if (fact.type === "presence") this.presences.set(fact.presence.member, fact.presence);
    else [this.wanted, this.former] = [fact.wanted, fact.former];
  }

  #weighWish({ voters, learners, version }: Membership, index: number): RosterFact | null {
    if (version !== this.wanted.version) return null;
    const former = without(union(this.former, this.wanted.voters, this.wanted.learners), union(voters, learners));
    return { type: "wanted", wanted: { voters, learners, version: index }, former };
  }
}
