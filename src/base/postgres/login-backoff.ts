/**
 * Spaces out the logins of one pool after a failure. The callers that arrive during a pause share the attempt at its
 * end, so each gets a fresh error, and the server gets one login however many callers there are.
 */
import { setTimeout as pause } from "node:timers/promises";
import { codeOf } from "../mishaps.js";
import { realClock } from "../time/real-clock.js";

const PAUSE_MIN_MS = 25;
const PAUSE_MAX_MS = 1_000;
/** An attempt costs a server that is down or starting next to nothing, and its return should be noticed soon. */
const DOWN_PAUSE_MAX_MS = 200;
const DOWN: ReadonlySet<string> = new Set(["ECONNREFUSED", "ENOENT", "57P03"]);

export class LoginBackoff {
  #pauseMs = 0;
  #dueAtMs = 0;
  #next: Promise<unknown> | null = null;

  get isActive(): boolean {
    return this.#pauseMs > 0;
  }

  failed(error: unknown): void {
    const maxMs = DOWN.has(codeOf(error)) ? DOWN_PAUSE_MAX_MS : PAUSE_MAX_MS;
    this.#pauseMs = Math.min(Math.max(2 * this.#pauseMs, PAUSE_MIN_MS), maxMs);
    this.#dueAtMs = realClock.now() + (this.#pauseMs * (1 + Math.random())) / 2;
  }

  reset(): void {
    this.#pauseMs = 0;
  }

  /** Calls `attempt` after the pause. If another caller is first, it calls `retry` once that one has succeeded. */
  run<Result>(attempt: () => Promise<Result>, retry: () => Promise<Result>): Promise<Result> {
    if (this.#next !== null) return this.#next.then(retry);
    const next = pause(Math.max(0, this.#dueAtMs - realClock.now())).then(() => {
      this.#next = null;
      return attempt();
    });
    this.#next = next;
    return next;
  }
}
