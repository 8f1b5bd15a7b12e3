/**
 * Evidence from outside the tree that a host's process has died, such as its closed database connections.
 *
 * DH1. A hint only moves actors' shards, which their storage fences. It never ends a lease of locks or tasks.
 * DH2. Hints are looked up only for a host that is overdue or unconfirmed, and all kinds of a process share one lookup.
 */
import type { Clock } from "../../base/time/clock.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";

/** How long the result of a lookup is reused, in milliseconds. */
const FRESH_MS = 400;

const byCore = new WeakMap<NodeCore, DeathHints>();

export class DeathHints {
  readonly #findDead: () => Promise<readonly string[]>;
  readonly #clock: Clock;
  #dead: Promise<readonly string[]> = Promise.resolve([]);
  #freshUntilMs = -Infinity;

  /** `findDead` returns the paths of nodes whose process has died. */
  constructor(findDead: () => Promise<readonly string[]>, clock: Clock) {
    this.#findDead = findDead;
    this.#clock = clock;
  }

  /** Makes the node's directory or actor hosts use these hints. */
  attach(node: object): void {
    byCore.set(coreOf(node) as NodeCore, this);
  }

  /** Never rejects: after a failed lookup, the host's lease decides. */
  dead(): Promise<readonly string[]> {
    if (this.#clock.now() < this.#freshUntilMs) return this.#dead; // DH2
    this.#freshUntilMs = Infinity;
    return (this.#dead = this.#findDead()
      .catch(() => [])
      .finally(() => (this.#freshUntilMs = this.#clock.now() + FRESH_MS)));
  }
}

export function deathHintsOf(core: NodeCore): DeathHints | undefined {
  return byCore.get(core);
}
