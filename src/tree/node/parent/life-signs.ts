/** The signs of life that a child publishes at the server while it has a local session with its supervisor (sign-timers.ts). */
import { signIntervalMs } from "../../../../machines/node/heartbeat-interval.js";
import { NOTICE_TTL_MS } from "../../protocol/end-notice.js";
import { upSubject } from "../../protocol/subjects.js";
import { frameApart } from "../../session/frame-letter.js";
import type { NodeCore } from "../core/core.js";
import type { Signer, SignTimer, SignTimers } from "../core/sign-timers.js";
import { neighboursOf } from "../core/neighbours.js";
import { publishBytes } from "../core/publishing.js";

export class LifeSigns implements Signer {
  readonly #core: NodeCore;
  readonly #timers: SignTimers;
  /** The same frame for a whole session. */
  #sign: Uint8Array | null = null;
  /** Null unless a local session is open. */
  #timer: SignTimer | null = null;

  constructor(core: NodeCore, timers: SignTimers) {
    this.#core = core;
    this.#timers = timers;
  }

  get #intervalMs(): number {
    const { heartbeat, failureDetector } = this.#core.options;
    return signIntervalMs(heartbeat, failureDetector.deadMs);
  }

  /** A watcher tells a successor by its new session, so the first sign leaves at once. */
  opened(session: string): void {
    this.#sign = this.#encodeSign(session);
    this.#timer = this.#timers.add(this, this.#intervalMs);
    this.showLife();
  }

  /** A watcher doubts the end notice of a node that it has never heard, so a last sign precedes that. */
  ended(): void {
    if (this.#timer === null) return;
    this.#timer.delete(this);
    this.#timer = null;
    this.showLife(NOTICE_TTL_MS);
  }

  showLife(ttlMs = 0): void {
    const core = this.#core;
    if (this.#sign !== null) publishBytes(core, upSubject(core.options.transport, core.path), this.#sign, ttlMs);
  }

  #encodeSign(session: string): Uint8Array {
    const core = this.#core;
    const { heartbeat } = core.options;
    const { connection } = neighboursOf(core);
    const slackMs = Math.ceil(this.#intervalMs - heartbeat.maxMs);
    return frameApart([{ kind: "ack.alive", seq: 0, connection, slackMs }], session).toBytes();
  }
}
