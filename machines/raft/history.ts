/**
 * The rule that decides between two histories. Each `raft init`, `restore` and `raft recover` begins a history, and the members
 * that copy its data share it. Entries of different histories have the same indexes and terms, so Raft cannot tell them apart.
 */

/** Fixed when the first folder of a cluster is written. */
export interface History {
  /** Random. */
  readonly id: number;
  /** The highest term of its restored logs, which exceeds all terms of their source. 0 without logs. */
  readonly term: number;
  /** The wall time of the last write that it restored. 0 without logs. */
  readonly lastWriteMs: number;
  readonly createdMs: number;
}

export interface Contender {
  readonly history: History;
  readonly cluster: string | null;
  /** How many members have joined it, the first one included. */
  readonly members: number;
}

/**
 * Returns whether `one` continues and `other` stops. A later restore under another cluster id replaces a cluster. Under the same
 * id it repeats a step by mistake, so the history that has more to lose continues.
 */
export function prevails(one: Contender, other: Contender): boolean {
  const [ours, theirs] = [one.history, other.history];
  const isSameCluster = one.cluster !== null && one.cluster === other.cluster;
  const lead =
    (isSameCluster ? 0 : ours.term - theirs.term) ||
    one.members - other.members ||
    ours.lastWriteMs - theirs.lastWriteMs ||
    theirs.createdMs - ours.createdMs ||
    ours.id - theirs.id;
  return lead > 0;
}
