/** What happened in one run of a fleet, and which rules it broke. */
import type { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { BrokenRule } from "../seed-worker.js";

export type FleetRule =
  /** Without its parent, an autonomous node starts, recovers, is DEGRADED and ready, and serves its subtree. */
  | "serves-offline"
  /** Of two copies that can reach each other or their parent, exactly one survives. */
  | "one-copy"
  /** The own epoch never falls, no parent changes it, and it ends above a losing copy's. The grant never changes. */
  | "two-epochs"
  /** Losing or joining a parent restarts nothing below an autonomous node. */
  | "restarts-nothing"
  /** An autonomous node outlives the stop, restart, failure or crash of an ancestor. */
  | "outlives-ancestors"
  /** An explicit `shutdownTree` ends autonomous nodes too. */
  | "explicit-shutdown"
  /** A parent remembers an offline autonomous child and its reported state, until `deleteChild`. */
  | "remembered"
  /** A child gets only its own document, and in the end the latest one. */
  | "own-document"
  /** An unchanged document is not sent again within a session. */
  | "unchanged-document"
  /** A child whose document cannot be made keeps its old document and version. */
  | "failed-document"
  /** A command with `minSyncVersion` runs once the child has that version, and not before. */
  | "sync-before-run"
  /** The parent gets the latest reported state promptly, once, and never an older one after it. */
  | "reported-state"
  /** After the faults, every path has one node, which is SYNCHRONIZED. */
  | "heals"
  | "no-uncaught";

/** Covers a lost claim, which is repeated after a minute, and then the longest backoff. */
const RECOVERY_MS = 150_000;
const POLL_MS = 500;

export class History<Rule extends string = FleetRule> {
  readonly journal: string[] = [];
  readonly broken: BrokenRule[] = [];
  longestWaitMs = 0;
  readonly #clock: SimulatedClock;

  constructor(clock: SimulatedClock) {
    this.#clock = clock;
  }

  get isBroken(): boolean {
    return this.broken.length > 0;
  }

  note(event: string): void {
    if (!this.isBroken) this.journal.push(`${this.#clock.now().toFixed(1)} ${event}`);
  }

  /** Records only the first violation, because later ones tend to follow from it. */
  breaks(invariant: Rule, what: string): void {
    if (!this.isBroken) this.broken.push({ invariant, what: `${invariant}: ${what}`, atMs: this.#clock.now() });
  }

  /** Lets time pass until `problems` has yielded nothing for `forMs`. The rule is broken if that takes too long. */
  async eventually(rule: Rule, problems: () => Iterable<string>, forMs = 0): Promise<void> {
    const startMs = this.#clock.now();
    let goodSinceMs = startMs;
    while (!this.isBroken) {
      const nowMs = this.#clock.now();
      const [problem] = problems();
      if (problem === undefined && nowMs >= goodSinceMs + forMs) break;
      if (problem !== undefined) goodSinceMs = nowMs + POLL_MS;
      if (problem !== undefined && nowMs > startMs + RECOVERY_MS) this.breaks(rule, problem);
      await this.#clock.advance(POLL_MS);
    }
    this.longestWaitMs = Math.max(this.longestWaitMs, goodSinceMs - startMs);
  }
}
