/**
 * Decides when a wide parent and its children hold back their repeats. When thousands of children speak at once, their
 * frames wait in front of the parent for longer than a retransmission timeout. Both ends would take that for loss, and
 * their repeats would make the queue longer.
 *
 * A parent has a _backlog_ while many frames in a row arrive late. One frame in time ends it, so slow links make none.
 * The _slack_ is the time that the parent may need to read one frame of each child.
 *
 * RH1. During a backlog the parent postpones its own repeats, and asks its children to hold theirs.
 * RH2. A broadcast tells the children the slack, because they will all answer it. See `RepeatDelay` for their side.
 * RH3. Otherwise nothing waits longer than among few children. Silence is judged without any hold.
 */
import { type Clock, NEVER_MS } from "../../../base/time/clock.js";
import type { Frame } from "../../protocol/messages.js";
import { RETRANSMIT_MIN_MS } from "../../session/loss-repair.js";
import { holdMaxMs, isWide, NARROW_MAX } from "../../session/wide.js";

export interface RepeatHoldsPort {
  readonly clock: Clock;
  readonly deadMs: number;
  /** Children in other threads that have a session. */
  readonly distantCount: number;
  /** Asks all children to repeat nothing for so long. */
  askToHold(holdMs: number): void;
}

/** For each `NARROW_MAX` children beyond the first. */
const SLACK_STEP_MS = 100;
const BACKLOG_LATE_MS = 50;
const BACKLOG_FRAMES_MIN = 128;
/** Without a further frame, a backlog is over after this time. */
const BACKLOG_VALID_MS = 100;

export class RepeatHolds {
  readonly #port: RepeatHoldsPort;
  #lateFrames = 0;
  #lateSession = "";
  #backlogUntilMs = NEVER_MS;
  #askedUntilMs = NEVER_MS;

  constructor(port: RepeatHoldsPort) {
    this.#port = port;
  }

  /** 0 unless the parent is wide. */
  get slackMs(): number {
    const { distantCount, deadMs } = this.#port;
    if (!isWide(distantCount)) return 0; // RH3
    return Math.min(holdMaxMs(deadMs), SLACK_STEP_MS * Math.ceil(distantCount / NARROW_MAX - 1));
  }

  /** When the parent is to make a repeat that is due at this time (RH1). */
  repeatAtMs(dueAtMs: number): number {
    return Math.min(dueAtMs + holdMaxMs(this.#port.deadMs), Math.max(dueAtMs, this.#backlogUntilMs));
  }

  /** Returns the slack that a broadcast is to carry (RH2). While that lasts, the answers need no hold. */
  slackForBroadcast(): number {
    const { slackMs } = this;
    this.#noteAsked(RETRANSMIT_MIN_MS + slackMs);
    return slackMs;
  }

  /** Call it for each frame of a child in another thread. */
  noteFrame(frame: Frame, lateMs: number): void {
    if (lateMs < BACKLOG_LATE_MS) return this.#endBacklog();
    if (frame.session !== this.#lateSession) this.#lateFrames++;
    this.#lateSession = frame.session;
    if (this.#lateFrames < BACKLOG_FRAMES_MIN || !isWide(this.#port.distantCount)) return;
    const nowMs = this.#port.clock.now();
    this.#backlogUntilMs = Math.ceil(nowMs) + BACKLOG_VALID_MS;
    if (frame.messages.some(({ seq }) => seq > 0)) this.#renewHold(lateMs, nowMs);
  }

  #endBacklog(): void {
    this.#lateFrames = 0;
    this.#backlogUntilMs = NEVER_MS;
  }

  /** Each request wakes every child, so a hold lasts longer the longer the queue is. */
  #renewHold(lateMs: number, nowMs: number): void {
    if (this.#askedUntilMs - nowMs > RETRANSMIT_MIN_MS / 2) return;
    const holdMs = Math.min(holdMaxMs(this.#port.deadMs), RETRANSMIT_MIN_MS + 2 * Math.ceil(lateMs));
    if (holdMs <= RETRANSMIT_MIN_MS) return;
    this.#noteAsked(holdMs);
    this.#port.askToHold(holdMs);
  }

  #noteAsked(holdMs: number): void {
    this.#askedUntilMs = Math.max(this.#askedUntilMs, Math.floor(this.#port.clock.now()) + holdMs);
  }
}
