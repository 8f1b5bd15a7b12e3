/**
 * What a follower does with the entries and snapshots of one leader.
 *
 * RA5. Entries are taken only after one that both have, and committed only as far as they are known to be the leader's.
 */
import type { Body, BodyOf, Entry } from "./messages.js";
import type { Seat } from "./seat.js";

export class Following {
  readonly leader: string;
  readonly #seat: Seat;
  /** What has come of a snapshot. */
  #incoming: { readonly index: number; readonly entries: Entry[] } | null = null;

  constructor(seat: Seat, leader: string) {
    this.#seat = seat;
    this.leader = leader;
  }

  /** Returns the answer. */
  append({ after, entries, commit }: BodyOf<"append">): Body {
    const { log } = this.#seat;
    if (after.index > log.commit && !log.has(after)) {
      return { type: "rejected", index: after.index, hint: log.positionAt(log.lastInCommon(after)) }; // RA5
    }
    const index = after.index + entries.length;
    log.merge(entries);
    log.commitTo(Math.min(commit, index)); // RA5
    return { type: "appended", index: Math.max(index, log.commit) };
  }

  /** Returns the answer. */
  chunk({ part, offset, total }: BodyOf<"chunk">): Body {
    const { log } = this.#seat;
    const { index } = part;
    // What follows it here may have been acknowledged, and must stay (RA2).
    if (log.has(part)) log.commitTo(index);
    if (index <= log.commit) return { type: "appended", index: log.commit };
    if (this.#incoming?.index !== index) this.#incoming = { index, entries: [] };
    const { entries } = this.#incoming;
    if (offset === entries.length) for (const entry of part.entries) entries.push(entry);
    if (entries.length < total) return { type: "chunkReply", index, offset: entries.length };
    this.#incoming = null;
    this.#seat.restore({ ...part, entries });
    return { type: "appended", index };
  }
}
