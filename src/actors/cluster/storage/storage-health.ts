/**
 * Whether a host can use its storage, and whether the other hosts can.
 *
 * SH1. A host that cannot use the storage gets no shards, unless it is the only host.
 * SH2. It stops being ready only if another host has shown that the storage works. So an outage of the whole storage
 *      takes no process out of its load balancer.
 */
import type { HostEntry } from "../../../../machines/actors/hosts.js";
import type { NodeCore } from "../../../tree/node/core/core.js";

export interface StorageHealthPort {
  readonly core: NodeCore;
  others(): readonly HostEntry[];
  /** A problem has begun or ended. */
  report(): void;
  /** `isEligible` may have changed. */
  changed(): void;
}

interface Problem {
  readonly reason: string;
  readonly sinceMs: number;
  /** The claims that the other hosts had at that time. */
  readonly claims: ReadonlySet<string>;
  /** It has lasted although another host could use the storage. */
  isLocal: boolean;
  /** The host asks for shards again, because only a claim can show that the problem is over. */
  isOnTrial: boolean;
}

/** After this time and its lease, a host that shares an outage has noticed it. */
const NOTICED_MS = 20_000;

export class StorageHealth {
  readonly #port: StorageHealthPort;
  #problem: Problem | null = null;

  constructor(port: StorageHealthPort) {
    this.#port = port;
  }

  /** Why the host cannot use the storage. */
  get reason(): string | null {
    return this.#problem?.reason ?? null;
  }

  get isEligible(): boolean {
    return this.#problem === null || this.#problem.isOnTrial || this.#port.others().length === 0; // SH1
  }

  get isReady(): boolean {
    return this.#problem?.isLocal !== true || !this.#port.others().some(isWorking); // SH2
  }

  /** Whether another host has claimed a shard since the problem began, or has kept its shards for long. */
  doOthersWork(): boolean {
    if (this.#problem === null) return false;
    const { sinceMs, claims } = this.#problem;
    const ageMs = this.#port.core.now() - sinceMs;
    const hasShownIt = (host: HostEntry): boolean =>
      ageMs > NOTICED_MS + host.leaseMs || host.claims.some((claim) => !claims.has(claim.join()));
    return this.#port.others().some((host) => isWorking(host) && hasShownIt(host));
  }

  /** `doOthersWork` must have been known before the attempt that has failed. */
  failed(reason: string, doOthersWork: boolean): void {
    const wasEligible = this.isEligible;
    if (this.#problem === null) {
      const claims = new Set(this.#port.others().flatMap((host) => host.claims.map((claim) => claim.join())));
      this.#problem = { reason, sinceMs: this.#port.core.now(), claims, isLocal: false, isOnTrial: false };
      this.#port.report();
    }
    this.#problem.isLocal ||= doOthersWork;
    this.#problem.isOnTrial = false;
    if (wasEligible !== this.isEligible) this.#port.changed();
  }

  beginTrial(): void {
    if (this.#problem === null || this.#problem.isOnTrial) return;
    this.#problem.isOnTrial = true;
    this.#port.changed();
  }

  recovered(): void {
    if (this.#problem === null) return;
    this.#problem = null;
    this.#port.report();
    this.#port.changed();
  }
}

export function isWorking({ isEligible, claims }: HostEntry): boolean {
  return isEligible && claims.length > 0;
}
