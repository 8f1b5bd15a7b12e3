/**
 * Holds back a confined child's calls beyond its `callsMax`, so that its burst waits here and not before its siblings' calls.
 *
 * A waiting call does not count as taken, so the child gets no credit for further ones.
 */
import { LinkedMap } from "../base/linked-map.js";

export interface WaitingCall {
  readonly id: string;
  /** The session in which it arrived. The child sends it again in a later one. */
  readonly session: string;
  /** Passes the call on, or rejects it. */
  readonly resume: () => void;
}

export class ChildQueue {
  /** The ids of the calls in flight. */
  readonly running = new Set<string>();
  readonly waiting = new LinkedMap<string, WaitingCall>();
  /** As the latest grant had it. */
  callsMax = 1;

  get isEmpty(): boolean {
    return this.running.size + this.waiting.size === 0;
  }

  /** Whether a call that arrives need not wait. One in flight that is sent again keeps its place. */
  admits(id: string): boolean {
    return this.running.has(id) || (this.waiting.size === 0 && this.running.size < this.callsMax);
  }

  /** Resumes waiting calls while there is room. */
  resume(session: string): void {
    for (const call of this.waiting) {
      if (this.running.size >= this.callsMax) break;
      this.waiting.delete(call.id);
      if (call.session === session) call.resume();
    }
  }
}
