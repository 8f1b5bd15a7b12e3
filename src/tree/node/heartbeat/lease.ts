/**
 * The self-lease: whether this process may start a handler.
 *
 * A process that was stopped may have been replaced meanwhile. Before it starts anything, its parent must have
 * acknowledged a message that it sent after it woke; a parent that has replaced it answers that it is fenced.
 * The node's descendants in this thread obey its lease too: see lease-chain.ts.
 */
import type { LeaseState } from "../../../../machines/node/held-work.js";
import { NEVER_MS } from "../../../base/time/clock.js";
import type { NodeCore } from "../core/core.js";
import { isFirstToLogStall } from "../core/process-lines.js";
import type { Uplink } from "../parent/uplink.js";
import type { Reporter } from "./reporter.js";

export interface LeasePort {
  readonly core: NodeCore;
  readonly uplink: Uplink | null;
  readonly reporter: Reporter;
  /** Handlers that were held may start again, here and below. */
  readonly leaseChain: { resume(): void };
}

export class Lease {
  readonly #port: LeasePort;
  /** Number of the message that the parent must acknowledge first; 0 when it need not. */
  #confirmingSeq = 0;
  /** When the parent was asked last. */
  #askedAtMs = NEVER_MS;
  /** While there was no session to ask in. */
  #hasStoodStill = false;
  /** The connection has changed, and the parent has not been asked since. */
  #mustAskAfterOutage = false;
  /** As `#confirmingSeq`, after an outage. */
  #reconnectingSeq = 0;
  #isRevoked = false;

  constructor(port: LeasePort) {
    this.#port = port;
  }

  /** What the node's descendants in this thread obey. The stalls of a root or an autonomous node hold up none of them. */
  get state(): LeaseState {
    const { core } = this.#port;
    if (core.takesOwnEpoch) return "valid";
    if (this.#isRevoked) return "revoked";
    if (core.isOver) return "valid";
    if (this.#confirmingSeq > 0) return this.isOrphaned ? "stalledOrphan" : "stalled";
    return this.#isPaused() ? "paused" : "valid";
  }

  get isOrphaned(): boolean {
    return this.#port.uplink?.isOpen === false;
  }

  /** Whether a handler may start now; if not, work is resumed once one may. `latenessMs` says how late our own beat is. */
  isValid(latenessMs: number): boolean {
    this.noteStall(latenessMs);
    return this.#confirmingSeq === 0 && !this.#isPaused();
  }

  /** Whether the running node is without its server, or its parent has not answered since. */
  get isCutOff(): boolean {
    const { core } = this.#port;
    if (core.isOver) return false;
    if (!core.options.transport.connected) return true;
    return this.#canAsk && (this.#mustAskAfterOutage || this.#reconnectingSeq > 0);
  }

  /** Asks the parent once after an outage. Work is resumed at its answer. */
  askAfterOutage(): void {
    const { core, uplink, reporter } = this.#port;
    if (!this.#mustAskAfterOutage || !core.options.transport.connected || !this.#canAsk) return;
    reporter.send({ sequenced: true });
    this.#mustAskAfterOutage = false;
    this.#reconnectingSeq = uplink?.channel?.sentSeq ?? 0;
  }

  get #canAsk(): boolean {
    return !this.#port.core.takesOwnEpoch && this.#port.uplink?.isOpen === true;
  }

  /** Call it before a fenced node ends its calls: its descendants start nothing from now on. */
  revoke(): void {
    this.#isRevoked = true;
  }

  /** The node has ended. If it was still waiting for its parent's confirmation, that never comes. */
  close(): void {
    if (this.#confirmingSeq > 0) this.revoke();
  }

  connectionChanged(): void {
    this.#mustAskAfterOutage = true;
    this.#reconnectingSeq = 0;
    this.reconsider();
  }

  /** This process stood still for so long; it may have been replaced meanwhile. */
  noteStall(latenessMs: number): void {
    const { core, uplink } = this.#port;
    const { pauseMs } = core.options.failureDetector;
    // As it is almost always; a node asks this at each beat.
    if (latenessMs <= pauseMs || uplink === null || uplink.isLocal) return;
    // What we stood still before we asked is what we asked about; the answer may have come before another stall.
    const stallMs = Math.min(latenessMs, core.now() - this.#askedAtMs);
    if (stallMs <= pauseMs) return;
    if (uplink.channel === null) this.#hasStoodStill = true;
    else this.#doubt(uplink);
  }

  /** The parent may have acknowledged something. */
  acknowledged(): void {
    if (this.#confirmingSeq === 0 && this.#reconnectingSeq === 0) return;
    const acknowledged = this.#port.uplink?.channel?.acknowledgedSeq ?? 0;
    const isReached = (seq: number): boolean => seq > 0 && acknowledged >= seq;
    if (!isReached(this.#confirmingSeq) && !isReached(this.#reconnectingSeq)) return;
    if (isReached(this.#confirmingSeq)) this.#confirmingSeq = 0;
    if (isReached(this.#reconnectingSeq)) this.#reconnectingSeq = 0;
    this.#port.leaseChain.resume();
  }

  /** Something changed that `isValid` asks about. A session that ended does not answer whether we were replaced before. */
  reconsider(): void {
    const { core, uplink } = this.#port;
    // If the next document had to ask, it would wait for the parent although the outage ended long ago.
    const mayHoldDocuments = core.options.onOrphaned !== "continue" && uplink?.isLocal === false;
    if (mayHoldDocuments && core.localSessions !== null) this.askAfterOutage();
    this.#port.leaseChain.resume();
  }

  /** A session was opened. If we stood still, its offer may be older than that: the parent is asked within it. */
  opened(): void {
    // A parent in our thread stood still with us: it could not replace us meanwhile.
    const isDoubtful = (this.#confirmingSeq > 0 || this.#hasStoodStill) && this.#port.uplink?.isLocal !== true;
    this.#hasStoodStill = false;
    this.#mustAskAfterOutage = false;
    this.#reconnectingSeq = 0;
    this.#confirmingSeq = 0;
    if (isDoubtful) this.#ask();
    // Also in doubt: descendants may have waited for the head of another chain.
    this.#port.leaseChain.resume();
  }

  #doubt(uplink: Uplink): void {
    const { core } = this.#port;
    core.troubled();
    // The silence was ours: the parent gets its time to answer.
    uplink.forgive(core.now());
    const calls = core.isAutonomous ? "calls from outside its subtree" : "calls";
    const fields = { event: "node.stalled", path: core.path };
    const text = `node ${core.path} stalled, and starts no ${calls} until its parent confirms that it was not replaced; look for a blocked event loop or a paused process`;
    if (isFirstToLogStall(core)) core.log.warn(fields, text);
    else core.log.debug(fields, text);
    this.#ask();
  }

  #ask(): void {
    // The parent must acknowledge it.
    this.#port.reporter.send({ sequenced: true });
    this.#askedAtMs = this.#port.core.now();
    this.#confirmingSeq = this.#port.uplink?.channel?.sentSeq ?? 0;
  }

  #isPaused(): boolean {
    const { core, uplink } = this.#port;
    return core.options.onOrphaned === "pause" && uplink !== null && !uplink.isOpen;
  }
}
