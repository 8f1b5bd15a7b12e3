/**
 * When the child of a wide parent repeats a message; see `children/repeat-holds.ts`.
 *
 * A broadcast lengthens the timeouts by its slack for a while. Further broadcasts add nothing to that, so a parent that
 * publishes often does not keep a lost call waiting. Only its backlog holds repeats back for longer.
 */
import { NEVER_MS } from "../../../base/time/clock.js";
import type { HeartbeatAcks } from "../../protocol/messages.js";
import { RETRANSMIT_MIN_MS } from "../../session/loss-repair.js";
import { holdMaxMs } from "../../session/wide.js";

export class RepeatDelay {
  #slackMs = 0;
  #slackUntilMs = NEVER_MS;
  #holdUntilMs = NEVER_MS;

  note({ holdMs = 0, slackMs = 0 }: HeartbeatAcks, heardAtMs: number): void {
    const atMs = Math.floor(heardAtMs);
    this.#holdUntilMs = Math.max(this.#holdUntilMs, atMs + holdMs);
    if (slackMs === 0) return;
    this.#slackMs = slackMs;
    this.#slackUntilMs = atMs + RETRANSMIT_MIN_MS + slackMs;
  }

  /** When to make a repeat that is due at this time. */
  repeatAtMs(dueAtMs: number, deadMs: number): number {
    const withSlackMs = Math.min(dueAtMs + this.#slackMs, this.#slackUntilMs);
    const wantedMs = Math.max(dueAtMs, withSlackMs, this.#holdUntilMs);
    return Math.min(wantedMs, dueAtMs + holdMaxMs(deadMs));
  }
}
