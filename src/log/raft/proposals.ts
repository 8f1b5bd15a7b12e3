/**
 * What a process wants in one group's log. Raft may lose a proposal; these are proposed until they have come back.
 *
 * RA18. Each comes back at least once after all earlier ones have, and always with the origin that it was first sent with.
 */
import type { Proposal } from "../../../machines/raft/messages.js";
import type { Raft } from "../../../machines/raft/raft.js";
import type { RaftSettings } from "../../../machines/raft/settings.js";

/** Where the numbers lie, each of six bytes, that the data of every proposal begins with. */
const FIELDS = { origin: 0, serial: 6, mark: 12 } as const;
const HEADER_BYTES = 18;

export function fieldOf({ data }: Proposal, field: keyof typeof FIELDS): number {
  let value = 0;
  for (let at = FIELDS[field], end = at + 6; at < end; at++) value = value * 256 + (data[at] ?? 0);
  return value;
}

function setField({ data }: Proposal, field: keyof typeof FIELDS, value: number): void {
  for (let at = FIELDS[field] + 5, left = value; left > 0; left = Math.floor(left / 256)) data[at--] = left % 256;
}

/** A copy. */
export function payloadOf({ data }: Proposal): Uint8Array {
  return Buffer.from(data.subarray(HEADER_BYTES));
}

/** `mark` is a number that the group gives a meaning. */
export function proposalOf(type: Proposal["type"], mark: number, payload?: Uint8Array): Proposal {
  const proposal = { type, data: new Uint8Array(HEADER_BYTES + (payload?.length ?? 0)) };
  setField(proposal, "mark", mark);
  if (payload !== undefined) proposal.data.set(payload, HEADER_BYTES);
  return proposal;
}

export class Proposals {
  readonly #settings: RaftSettings;
  readonly #queue: Proposal[] = [];
  /** How many of them are on their way, and their bytes. */
  #sent = 0;
  #sentBytes = 0;
  #serial = 0;
  /** When those that went to another member are taken for lost, milliseconds. */
  #lostAtMs = Infinity;

  constructor(settings: RaftSettings) {
    this.#settings = settings;
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  get wakeAtMs(): number {
    return this.#lostAtMs;
  }

  add(proposal: Proposal): void {
    setField(proposal, "serial", ++this.#serial);
    this.#queue.push(proposal);
  }

  /** What is on its way will not arrive. */
  repeat(): void {
    this.#sent = this.#sentBytes = 0;
    this.#lostAtMs = Infinity;
  }

  /** `origin` tells this process from all others; while it is 0, nothing new is sent. */
  send(raft: Raft, origin: number, nowMs: number): void {
    const { pendingMax, windowBytes, electionMaxMs } = this.#settings;
    if (nowMs >= this.#lostAtMs) this.repeat();
    while (this.#sent < Math.min(this.#queue.length, pendingMax) && this.#sentBytes < windowBytes) {
      const proposal = this.#queue[this.#sent] as Proposal;
      if (fieldOf(proposal, "origin") === 0) setField(proposal, "origin", origin); // RA18
      if (fieldOf(proposal, "origin") === 0 || !raft.propose(proposal, nowMs)) break;
      this.#sent++;
      this.#sentBytes += proposal.data.length;
    }
    if (this.#sent > 0 && raft.role !== "leader") this.#lostAtMs = Math.min(this.#lostAtMs, nowMs + electionMaxMs);
  }

  /** Takes a committed entry of anybody; returns whether that makes room for one that waits. */
  committed(entry: Proposal): boolean {
    const [first] = this.#queue;
    if (first === undefined || fieldOf(first, "serial") !== fieldOf(entry, "serial")) return false; // RA18
    if (fieldOf(first, "origin") !== fieldOf(entry, "origin")) return false;
    this.#queue.shift();
    this.#sent = Math.max(0, this.#sent - 1);
    this.#sentBytes = Math.max(0, this.#sentBytes - first.data.length);
    this.#lostAtMs = Infinity;
    return this.#queue.length > 0;
  }
}
