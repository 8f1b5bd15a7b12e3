/**
 * Who belongs to a group, and what a majority of them is (Ongaro, "Consensus: Bridging Theory and Practice", 4.3).
 *
 * RA1. While voters change, everything needs a majority of the old ones and a majority of the new ones.
 */

/** All lists are sorted. */
export interface Membership {
  readonly voters: readonly string[];
  /** Get every entry, and count for nothing. */
  readonly learners: readonly string[];
  /** Grows with each wish for other members, so that a leader who knows only an older wish does not go back to it. */
  readonly version: number;
}

export interface Configuration extends Membership {
  /** The former voters during joint consensus; empty otherwise. */
  readonly outgoing: readonly string[];
}

export function configurationOf({ voters, learners, version }: Membership): Configuration {
  return { voters, learners, version, outgoing: [] };
}

export function isVoter({ voters, outgoing }: Configuration, member: string): boolean {
  return voters.includes(member) || outgoing.includes(member);
}

export function membersOf({ voters, outgoing, learners }: Configuration): readonly string[] {
  return union(voters, outgoing, learners);
}

/** The greatest number that a majority has reached. */
export function agreed({ voters, outgoing }: Configuration, reached: (member: string) => number): number {
  const ofVoters = median(voters, reached);
  return outgoing.length === 0 ? ofVoters : Math.min(ofVoters, median(outgoing, reached)); // RA1
}

export function isMajority(configuration: Configuration, counts: (member: string) => boolean): boolean {
  return agreed(configuration, (member) => Number(counts(member))) === 1;
}

function median(voters: readonly string[], reached: (member: string) => number): number {
  return voters.map(reached).toSorted((a, b) => b - a)[voters.length >> 1] ?? 0;
}

export function union(...lists: readonly (readonly string[])[]): readonly string[] {
  return [...new Set(lists.flat())].toSorted();
}

export function without(members: readonly string[], others: readonly string[]): readonly string[] {
  return members.filter((member) => !others.includes(member));
}

export function areSame(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && some.every((member, place) => member === others[place]);
}

/** Whether the voters are those of this wish, and no others have a say any more. */
export function hasVotersOf({ version, voters, outgoing }: Configuration, wanted: Membership): boolean {
  return version === wanted.version && outgoing.length === 0 && areSame(voters, wanted.voters);
}

export interface Way {
  readonly wanted: Membership;
  /** Stay as learners although nobody wants them. */
  readonly kept: readonly string[];
  readonly mayVotersChange: boolean;
}

/** One step toward what is wanted; null for none. Whoever comes or goes is a learner in between. */
export function nextMembership(present: Membership, { wanted, kept, mayVotersChange }: Way): Membership | null {
  const { version } = wanted;
  if (present.version > version) return null;
  const { voters } = mayVotersChange ? wanted : present;
  const learners = without(union(wanted.voters, wanted.learners, present.voters, kept), voters);
  const isThere = present.version === version && areSame(voters, present.voters) && areSame(learners, present.learners);
  return isThere ? null : { voters, learners, version };
}
