/**
 * The evidence that another replica has died. It has three strengths, and each may move only what it makes safe.
 *
 * EV1. Closed connections move the root and the shards, because the storage fences both. They never end a lease: the
 *      replica may live. They count if it neither answers a ping nor renews its registration within a grace period, and
 *      only while lookups confirm them.
 * EV2. Silence for one lease moves everything, because the replica's own clock has told it to stop. It is counted once:
 *      a new root continues the count that the election has begun for the former root's replica.
 * EV3. An exit moves everything at once. A process on the same machine has seen that the replica's process and its
 *      watchdogs are gone, which is a proof.
 * EV4. The storage is asked only at the start, while a peer is late, and for one lease after a new suspicion.
 *
 * Call `look` when a peer is late. Act in a listener, or ask `verdictOn`. Silence needs no lookup: see `formerRootOf`.
 */
import { sleep } from "../../../base/async/sleep.js";
import type { Clock } from "../../../base/time/clock.js";
import type { Transport } from "../../transport/transport.js";
import type { NodeCore } from "./core.js";

/** What the storage knows about a replica that may have died. */
export interface Suspect {
  readonly path: string;
  /** `exiting`: its process seems gone, but the proof is incomplete. That moves nothing. */
  readonly evidence: "exiting" | "closed" | "exited";
  /** Changes whenever the replica renews its registration. */
  readonly renewal: string;
  /** The replica's own option. */
  readonly failoverMs: number;
}

export interface DeathEvidencePort {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly failoverMs: number;
  findSuspects(): Promise<readonly Suspect[]>;
  /** Asks the root to look too. After a call over a direct route, only the caller knows that a replica is late. */
  alertRoot(): void;
  /** Pings the replica. Resolves with false if it has answered, or could not be asked. Never rejects. */
  isSilent(path: string, timeoutMs: number): Promise<boolean>;
}

/** The shortest time between two lookups, and how long the result of one holds, in milliseconds. */
const LOOKUP_GAP_MS = 200;
const FRESH_MS = 1_000;
const GRACE_SHARE = 0.04;
/** Long enough to reconnect, in milliseconds. */
const GRACE_MIN_MS = 400;

const byTransport = new WeakMap<Transport, DeathEvidence>();

/** Undefined unless the node belongs to a replica whose storage can name suspects. */
export function deathEvidenceOf(core: NodeCore): DeathEvidence | undefined {
  return byTransport.get(core.options.transport);
}

export class DeathEvidence {
  readonly #port: DeathEvidencePort;
  readonly #verdicts = new Map<string, Suspect>();
  /** The paths whose grace period runs. */
  readonly #pinged = new Set<string>();
  readonly #listeners = new Set<(verdict: Suspect) => void>();
  #suspects: ReadonlyMap<string, Suspect> = new Map();
  #foundAtMs = -Infinity;
  #followUntilMs = -Infinity;
  #isWanted = false;
  #isLooking = false;

  constructor(port: DeathEvidencePort) {
    this.#port = port;
  }

  /** Makes the node use this evidence, and the nodes that share its transport, such as a root's pool. */
  attach(core: NodeCore): void {
    byTransport.set(core.options.transport, this);
  }

  /** Returns the suspect if its evidence counts, which is then `closed` or `exited`. */
  verdictOn(path: string): Suspect | undefined {
    const verdict = this.#verdicts.get(path);
    const isFresh = this.#port.clock.now() - this.#foundAtMs < FRESH_MS; // EV1
    return isFresh || verdict?.evidence === "exited" ? verdict : undefined;
  }

  /** Reports the verdicts that hold now, and each new one until the returned function is called. */
  listen(listener: (verdict: Suspect) => void): () => void {
    this.#listeners.add(listener);
    for (const [path, verdict] of this.#verdicts) if (this.verdictOn(path) !== undefined) listener(verdict);
    return () => void this.#listeners.delete(listener);
  }

  /** Asks the storage soon. All callers share the lookups. */
  look(): void {
    this.#isWanted = true;
    if (!this.#isLooking) void this.#keepLooking();
  }

  async #keepLooking(): Promise<void> {
    const { clock, signal } = this.#port;
    this.#isLooking = true;
    while (!signal.aborted && (this.#isWanted || clock.now() < this.#followUntilMs)) {
      this.#isWanted = false;
      for (const suspect of await this.#lookUp()) this.#judge(suspect);
      await sleep(clock, LOOKUP_GAP_MS, signal);
    }
    this.#isLooking = false;
  }

  /** After a failed lookup, the leases decide. */
  async #lookUp(): Promise<readonly Suspect[]> {
    const { clock, signal, failoverMs } = this.#port;
    const found = await this.#port.findSuspects().catch(() => null);
    if (found === null || signal.aborted) return [];
    const news = found.filter(({ path, evidence }) => this.#suspects.get(path)?.evidence !== evidence);
    if (news.length > 0) this.#port.alertRoot();
    // A proof may follow, or the replica may return.
    if (news.some(({ evidence }) => evidence !== "exited")) this.#followUntilMs = clock.now() + failoverMs; // EV4
    this.#suspects = new Map(found.map((suspect) => [suspect.path, suspect]));
    this.#foundAtMs = clock.now();
    for (const [path, verdict] of this.#verdicts) {
      if (!isSame(verdict, this.#suspects.get(path))) this.#verdicts.delete(path); // EV1
    }
    return found;
  }

  #judge(suspect: Suspect): void {
    const { path, evidence } = suspect;
    if (this.#verdicts.has(path)) return;
    if (evidence === "exited") this.#declare(suspect); // EV3
    if (evidence === "closed" && !this.#pinged.has(path)) void this.#giveGrace(suspect);
  }

  async #giveGrace(suspect: Suspect): Promise<void> {
    const { clock, signal, failoverMs } = this.#port;
    const graceMs = Math.max(GRACE_MIN_MS, Math.round(GRACE_SHARE * failoverMs));
    this.#pinged.add(suspect.path);
    const [isSilent] = await Promise.all([this.#port.isSilent(suspect.path, graceMs), sleep(clock, graceMs, signal)]);
    const found = isSilent && !signal.aborted ? await this.#lookUp() : [];
    this.#pinged.delete(suspect.path);
    if (found.some((each) => isSame(suspect, each))) this.#declare(suspect); // EV1
  }

  #declare(verdict: Suspect): void {
    this.#verdicts.set(verdict.path, verdict);
    for (const listener of this.#listeners) listener(verdict);
  }
}

function isSame(one: Suspect, other: Suspect | undefined): boolean {
  return one.path === other?.path && one.evidence === other.evidence && one.renewal === other.renewal;
}
