/**
 * How replicas tell a root, through the storage, that they do not reach it. The root cannot find that out by itself,
 * because killed, blocked and cut-off replicas are equally silent.
 */

export interface RootVotes {
  /**
   * The path of the replica that should take over. Null unless most live replicas have lately said that they reach no
   * root, and one of those is a candidate.
   */
  readonly successor: string | null;
  /** Casts or withdraws this replica's vote. */
  setRootless(isRootless: boolean): void;
  /** Asks for an early count. A root calls it repeatedly while it misses most replicas. */
  countSoon(): void;
}
