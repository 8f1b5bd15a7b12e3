/** One call of a user, which waits for its member several times under one deadline. */
import { WaitTimeoutError } from "../../base/errors.js";
import { abortSignal, delay } from "../../base/option-checks.js";
import { onAbort } from "../../base/shared-listeners.js";
import { Alarm } from "../../base/time/alarm.js";
import type { RaftMember } from "./raft-member.js";
import { obstacleOf } from "./status.js";

export interface RaftWaitOptions {
  /** Ends the wait; what was agreed by then goes on. */
  readonly signal?: AbortSignal;
  /** How long to wait, in milliseconds. @default 30_000 */
  readonly timeoutMs?: number;
}

export const ERRAND_MS = 30_000;

export interface Step {
  /** What is waited for, as a timeout tells it. */
  readonly what: string;
  readonly isDone: () => boolean;
  /** Asks for it: at once, and again while it has not happened. */
  readonly ask?: () => void;
}

export class Errand {
  readonly member: RaftMember;
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  readonly #untilMs: number;

  /** @throws InvalidOptionError */
  constructor(member: RaftMember, { signal, timeoutMs = ERRAND_MS }: RaftWaitOptions) {
    this.member = member;
    this.#signal = signal === undefined ? undefined : abortSignal("signal", signal);
    this.#timeoutMs = delay("timeoutMs", timeoutMs);
    this.#untilMs = member.options.clock.now() + timeoutMs;
  }

  /** Until the member knows all that was agreed about members before this call. */
  async catchUp(): Promise<void> {
    let isRead = false;
    const ask = (): void => this.member.rosterGroup.read(() => (isRead = true));
    await this.until({ what: "an answer of a majority", isDone: () => isRead, ask });
  }

  /** @throws WaitTimeoutError, RaftMemberError, the signal's reason */
  async until(step: Step): Promise<void> {
    const { watchers, options } = this.member;
    let askAtMs = -Infinity;
    let look!: () => void;
    const alarm = new Alarm({ clock: options.clock, wake: () => (look(), Infinity) });
    const done = new Promise<void>((resolve, reject) => {
      look = () => {
        const nowMs = options.clock.now();
        if (this.#signal?.aborted === true) return reject(this.#signal.reason as Error);
        if (this.member.error !== null) return reject(this.member.error);
        if (this.member.isRunning && step.isDone()) return resolve();
        if (nowMs >= this.#untilMs)
          return reject(new WaitTimeoutError(step.what, this.#timeoutMs, obstacleOf(this.member)));
        if (this.member.isRunning && nowMs >= askAtMs) {
          askAtMs = nowMs + options.settings.electionMinMs;
          step.ask?.();
        }
        alarm.coverUntil(this.member.isRunning ? Math.min(askAtMs, this.#untilMs) : this.#untilMs);
      };
    });
    const forget = this.#signal === undefined ? null : onAbort(this.#signal, look);
    watchers.add(look);
    look();
    await done.finally(() => {
      watchers.delete(look);
      alarm.stop();
      forget?.();
    });
  }
}
