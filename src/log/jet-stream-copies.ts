/**
 * Tracks which servers' copies of a stream lack records. JetStream places each consumer on a random replica and does not
 * repair a damaged one, so the reader creates consumers until one delivers. Call `failed` after each consumer that did not,
 * and `recovered` when the reader has reached the end.
 *
 * JS5. A log counts as damaged only when every copy has failed repeatedly at the same position. One failure can be a message
 *      lost in transit, or a race with a truncation. While a copy is out of reach, the reader waits for it.
 *      A copy that is catching up, after a cut or on a new disk, is not damaged.
 */

/** The position of a copy that lacks the beginning of the log. */
export const BEGINNING = 0;

/** A single copy gets more attempts, because no other copy confirms its failure. */
const FAILURES_TO_CONFIRM = { single: 5, replicated: 2 };

/** Stands for all lagging servers. No server has a name with a space. */
const LAGGING = "a lagging server";

export interface Verdict {
  /** Failures at this position, on all servers. */
  readonly failures: number;
  /** The servers that are confirmed to lack the record after this position. */
  readonly servers: readonly string[];
}

export class StreamCopies {
  /** How many copies the stream has. */
  replicas = 1;
  /** The servers whose copy is known to be behind. */
  lagging: readonly string[] = [];
  /** Failures by position, then by server. */
  readonly #failures = new Map<number, Map<string, number>>();

  /** Records that this server did not deliver the record after `position`. */
  failed(server: string, position: number): Verdict {
    const counts = this.#failures.get(position) ?? new Map<string, number>();
    const blamed = this.lagging.includes(server) ? LAGGING : server;
    this.#failures.set(position, counts.set(blamed, (counts.get(blamed) ?? 0) + 1));
    const failures = [...counts.values()].reduce((sum, count) => sum + count);
    return { failures, servers: serversWith(counts, this.#failuresToConfirm) };
  }

  /** Forgets all failures, and returns the servers whose copy is damaged. */
  recovered(): readonly string[] {
    const damaged = [...this.#failures].flatMap(([position, counts]) =>
      serversWith(counts, position === BEGINNING && this.replicas > 1 ? 1 : this.#failuresToConfirm),
    );
    this.#failures.clear();
    return [...new Set(damaged)];
  }

  get #failuresToConfirm(): number {
    return FAILURES_TO_CONFIRM[this.replicas === 1 ? "single" : "replicated"];
  }

  get isEmpty(): boolean {
    return this.#failures.size === 0;
  }
}

function serversWith(counts: ReadonlyMap<string, number>, failuresMin: number): readonly string[] {
  return [...counts.keys()]
    .filter((server) => server !== LAGGING && (counts.get(server) ?? 0) >= failuresMin)
    .toSorted();
}
