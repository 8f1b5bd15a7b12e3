/**
 * What a member has in one group whatever its role: its term, its vote, its log, and what it has to do next.
 *
 * RA4. No vote, request for votes or acknowledgement leaves before what it promises is durable. A member counts its own by the
 *      same messages, so that a leader sends entries while it writes them.
 */
import { EntryLog } from "./entry-log.js";
import type { Body, HardState, Message, Ready, Saved, Snapshot, Write } from "./messages.js";
import type { RaftSettings } from "./settings.js";

export interface RaftOptions {
  readonly id: string;
  readonly settings: RaftSettings;
  /** In [0, 1). */
  readonly random: () => number;
  /** When the process began, milliseconds: until then it may have heard a leader. */
  readonly bootMs: number;
  /**
   * Lets the group rest while nothing happens: no heartbeats, no elections. Says who is not waited for; whoever gives it calls
   * `wake` when its answers change.
   */
  readonly isAbsent?: (member: string) => boolean;
  /** How long news of a commit waits for an entry to travel with, unless somebody waits for it, milliseconds. @default 0 */
  readonly lingerMs?: number;
}

const PROMISES: ReadonlySet<Body["type"]> = new Set(["vote", "voteReply", "appended", "rejected"]);

export class Seat {
  readonly options: RaftOptions;
  readonly log: EntryLog;
  term: number;
  vote: string;
  #written: HardState;
  #restored: Snapshot | null = null;
  #messages: Message[] = [];
  #promises: Message[] = [];
  #reads: Ready["reads"][number][] = [];

  constructor(options: RaftOptions, saved: Saved) {
    this.options = options;
    this.log = new EntryLog(saved);
    this.term = saved.hardState.term;
    this.vote = saved.hardState.vote;
    this.#written = saved.hardState;
  }

  get hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.commit };
  }

  send(to: string, body: Body, term = this.term): void {
    const from = this.options.id;
    if (body.type === "readReply" && to === from) this.#reads.push(body);
    else (PROMISES.has(body.type) ? this.#promises : this.#messages).push({ from, to, term, body }); // RA4
  }

  restore(snapshot: Snapshot): void {
    this.log.restore(snapshot);
    this.#restored = snapshot;
  }

  take(): Ready {
    const [messages, promises, reads] = [this.#messages, this.#promises, this.#reads];
    this.#messages = [];
    this.#promises = [];
    this.#reads = [];
    return { write: this.#takeWrite(), messages, promises, committed: this.log.takeCommitted(), reads };
  }

  #takeWrite(): Write | null {
    const entries = this.log.takeUnwritten();
    const snapshot = this.#restored;
    const isSame = this.term === this.#written.term && this.vote === this.#written.vote;
    if (isSame && entries.length === 0 && snapshot === null) return null;
    this.#restored = null;
    this.#written = this.hardState;
    return { hardState: this.#written, snapshot, entries };
  }
}
