/**
 * Judges silence: which children have fallen silent, whether the parent has, and whether it may be our own fault.
 *
 * J1. A peer that is overdue is asked for a sign of life, again and again, before and after it becomes suspect.
 * J2. When many are silent, or many would ask one parent, the asking stays bounded: it must not make an overload worse.
 * J3. Silence is counted in time during which this process ran: while it stood still it asked nobody and heard nothing.
 * J4. Before anybody is taken for dead the transport has found out whether its own connection is.
 */
import {
  excuse,
  forgive,
  isMassSilence,
  probeIntervalMs,
  type Verdict,
} from "../../../../machines/node/failure-detector.js";
import type { ChildLink } from "../children/child-link.js";
import type { Children } from "../children/children.js";
import type { NodeCore } from "../core/core.js";
import type { Uplink } from "../parent/uplink.js";
import { isOverdue, verdictOn } from "./child-silence.js";
import { staysInThread } from "../core/thread-peers.js";

/** Children asked at one look: when thousands fall silent together, each is asked more rarely. */
const ASKED_MAX = 500;

interface SilenceJudgePort {
  readonly core: NodeCore;
  readonly children: Children;
  readonly uplink: Uplink | null;
}

export class SilenceJudge {
  readonly #port: SilenceJudgePort;
  /** Children that were overdue when we last looked. */
  #overdue = 0;
  #looks = 0;
  #massSilenceAtMs: number | null = null;

  constructor(port: SilenceJudgePort) {
    this.#port = port;
  }

  get #core(): NodeCore {
    return this.#port.core;
  }

  get #children(): Children {
    return this.#port.children;
  }

  get #uplink(): Uplink | null {
    return this.#port.uplink;
  }

  get #probeIntervalMs(): number {
    return probeIntervalMs(this.#core.options.heartbeat.minMs);
  }

  /** When somebody's silence, or progress, is to be looked at next; Infinity while nobody is there. */
  lookAtMs(mustSeeProgress: boolean): number {
    const nowMs = this.#core.now();
    const usualMs = nowMs + this.#usualMs(mustSeeProgress);
    const soonestMs = nowMs + this.#core.options.heartbeat.minMs;
    const uplinkAtMs = Math.max(soonestMs, this.#uplink?.overdueAtMs ?? Infinity);
    if (!this.#children.hasOpen) return uplinkAtMs;
    return Math.min(this.#overdue > 0 ? nowMs + this.#probeIntervalMs : usualMs, uplinkAtMs);
  }

  /** A child in our thread is looked at rarely: it says so when it ends. */
  #usualMs(mustSeeProgress: boolean): number {
    const { heartbeat, localIntervalMs } = this.#core.options;
    // These looks are also how a root on a network notices its own short stalls.
    const isNetworkRoot = this.#uplink === null && !staysInThread(this.#core);
    return this.#children.areLocal && !mustSeeProgress && !isNetworkRoot ? localIntervalMs : heartbeat.minMs;
  }

  judge(nowMs: number): void {
    if (this.#children.size > 0) this.#judgeChildren(nowMs);
    this.#uplink?.judge(nowMs);
  }

  /** Forgives everyone's silence: our own connection was down. */
  forgive(nowMs: number): void {
    for (const { detector } of this.#children.open()) if (detector !== null) forgive(detector, nowMs);
    this.#children.absentees?.excuse(nowMs);
    this.#uplink?.forgive(nowMs);
  }

  /** This process did not run for that long although it was due. */
  noteStall(stalledMs: number): void {
    if (stalledMs <= this.#probeIntervalMs) return;
    const nowMs = this.#core.now();
    for (const { detector } of this.#children.open()) if (detector !== null) excuse(detector, nowMs, stalledMs); // J3
  }

  #judgeChildren(nowMs: number): void {
    const overdue: ChildLink[] = [];
    let open = 0;
    for (const link of this.#children.open()) {
      open++;
      if (isOverdue(link, nowMs, this.#core)) overdue.push(link);
    }
    this.#ask(overdue); // J1
    const silent = overdue.filter((link) => verdictOn(link, nowMs, this.#core) !== "alive");
    if (this.#suspectsSelf(silent, open, nowMs)) return;
    for (const link of silent) sentence(link, verdictOn(link, nowMs, this.#core));
    this.#children.absentees?.forgetLost(nowMs);
  }

  /** Asks them all, or so many of them that all have their turn. */
  #ask(overdue: readonly ChildLink[]): void {
    this.#overdue = overdue.length;
    if (overdue.length > 0) this.#core.options.transport.check?.(this.#core.options.failureDetector.deadMs); // J4
    const turns = Math.ceil(overdue.length / ASKED_MAX); // J2
    const turn = this.#looks++ % Math.max(1, turns);
    for (let place = turn; place < overdue.length; place += turns) overdue[place]?.channel?.probe();
  }

  /** When most fall silent at once the fault is likelier ours: verdicts wait, but no longer than one pause. */
  #suspectsSelf(silent: readonly ChildLink[], open: number, nowMs: number): boolean {
    const isNew = silent.some(({ state }) => state === "alive");
    if (!isNew || !isMassSilence(silent.length, open)) {
      if (silent.length === 0) this.#massSilenceAtMs = null;
      return false;
    }
    if (this.#massSilenceAtMs === null) this.#core.troubled();
    this.#massSilenceAtMs ??= nowMs;
    return nowMs - this.#massSilenceAtMs < this.#core.options.failureDetector.pauseMs;
  }
}

function sentence(link: ChildLink, verdict: Verdict): void {
  if (verdict === "dead") link.close("child.died", "the child fell silent");
  else link.apply("child.silent");
}
