/**
 * What a client of the elections asks and is told.
 *
 * Who stands is answered at once: it leads, or others do and a notice tells when its turn has come. Who watches is told each change.
 */
import type { Refusal } from "../state/log-machine.js";

export type ElectionRequest =
  | {
      readonly type: "election.stand";
      readonly name: string;
      /** One of several of the client. */
      readonly candidate: string;
      /** The greatest leads next; of equals the one that has stood longest. It deposes nobody. */
      readonly priority: number;
    }
  | {
      readonly type: "election.withdraw";
      readonly name: string;
      readonly candidate: string;
      /** Who is to lead next if this one led; null, or one that does not stand, for whose turn it is. */
      readonly heir: string | null;
    }
  | { readonly type: "election.watch"; readonly name: string }
  | { readonly type: "election.unwatch"; readonly name: string }
  | { readonly type: "election.list" }
  | { readonly type: "election.describe"; readonly name: string };

export interface ElectionCandidate {
  readonly lease: string;
  readonly candidate: string;
  /** The path of its node, if known. */
  readonly caller: string | null;
  readonly priority: number;
  readonly sinceMs: number;
}

export interface ElectionLeader extends ElectionCandidate {
  /** Grows from leader to leader, whichever the election. */
  readonly token: number;
}

export type ElectionAnswer =
  | { readonly type: "election.standing"; readonly leader: ElectionLeader }
  | { readonly type: "election.withdrawn" }
  | { readonly type: "election.watched"; readonly leader: ElectionLeader | null }
  | { readonly type: "election.unwatched" }
  | { readonly type: "election.listed"; readonly names: readonly string[] }
  | {
      readonly type: "election.described";
      readonly leader: ElectionLeader | null;
      /** In the order in which they came, the leader among them; the first hundred. */
      readonly candidates: readonly ElectionCandidate[];
    };

export type ElectionNotice =
  | {
      readonly type: "election.won";
      readonly name: string;
      readonly leader: ElectionLeader;
      /** The candidate that led before, if its lease ended before it withdrew. */
      readonly lostLeader?: string;
    }
  | { readonly type: "election.changed"; readonly name: string; readonly leader: ElectionLeader | null };

export interface ElectionsOptions {
  /** How many elections may have candidates at once. @default 256 */
  readonly electionsMax?: number;
  /** Candidates of one election. @default 1_000 */
  readonly candidatesMax?: number;
}

export interface ElectionRefusal extends Refusal {
  readonly code: "INVALID_ELECTION" | "ALREADY_STANDING" | "TOO_MANY_ELECTIONS" | "TOO_MANY_CANDIDATES";
}
