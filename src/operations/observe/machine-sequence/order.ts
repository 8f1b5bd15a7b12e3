/**
 * Puts the steps of several machines into one order. Their times alone would show effects before their causes: the clocks
 * of processes differ, and an event can pass several machines within one millisecond.
 */

/** By how much a process's clock is ahead of the reader's, at least and at most. The range is as wide as a round trip. */
export interface ClockLead {
  readonly minMs: number;
  readonly maxMs: number;
}

export interface OrderedStep {
  /** The machine that took the step. */
  readonly to: string;
  readonly from: string;
  readonly isFromMachine: boolean;
  readonly atMs: number;
}

/**
 * Returns how far each clock is ahead of the clock that most machines have. Clocks whose ranges share a value count as one,
 * so that the uncertainty of a round trip does not disturb the order within a process. An unknown clock is not corrected.
 */
export function clockOffsets(leads: readonly (ClockLead | null)[]): number[] {
  const known = leads.filter((lead) => lead !== null);
  const offsets = new Map<ClockLead | null, number>();
  let commonMs: number | undefined;
  for (let rest = known; rest.length > 0; rest = rest.filter((lead) => !offsets.has(lead))) {
    const group = largestGroup(rest);
    const leadMs = middleOf(group);
    commonMs ??= leadMs;
    for (const lead of group) offsets.set(lead, leadMs - commonMs);
  }
  return leads.map((lead) => offsets.get(lead) ?? 0);
}

function largestGroup(leads: readonly ClockLead[]): readonly ClockLead[] {
  const groups = leads.map((own) =>
    leads.filter((other) => other === own || (other.minMs <= own.minMs && own.minMs <= other.maxMs)),
  );
  return groups.reduce((largest, group) => (group.length > largest.length ? group : largest));
}

function middleOf(group: readonly ClockLead[]): number {
  const minMs = Math.max(...group.map((lead) => lead.minMs));
  const maxMs = Math.min(...group.map((lead) => lead.maxMs));
  return Math.round((minMs + maxMs) / 2);
}

/** By how much a corrected time may be wrong: half of the round trip that measured its clock, and its rounding. */
export function clockErrorMs(lead: ClockLead | null): number {
  return lead === null ? 0 : Math.ceil((lead.maxMs - lead.minMs) / 2) + 1;
}

/** By how much the times of two machines may be wrong against each other, in milliseconds. */
type Doubt = (one: string, other: string) => number;

/** Keeps the order of each machine's own steps. Where times cannot tell, a sender's step precedes that of its receiver. */
export function inOrder<Step extends OrderedStep>(
  histories: readonly (readonly Step[])[],
  doubtMs: Doubt = () => 0,
): Step[] {
  const queues = histories.map((steps) => steps.toReversed());
  const ordered: Step[] = [];
  const lastPlaces = new Map<string, number>();
  for (;;) {
    const heads = queues.flatMap((queue) => queue.slice(-1));
    if (heads.length === 0) return ordered;
    const next = firstOf(heads, lastPlaces, doubtMs);
    queues.find((queue) => queue.at(-1) === next)?.pop();
    lastPlaces.set(next.to, ordered.length);
    ordered.push(next);
  }
}

/**
 * Orders the latest wanted steps of each machine as its whole history does. A step that is not shown can be the only sign
 * of which machine has begun an exchange.
 */
export function inOrderOfWhole<Step extends OrderedStep>(
  shown: readonly Step[],
  whole: readonly (readonly Step[])[],
  { isWanted, doubtMs }: { readonly isWanted: (step: Step) => boolean; readonly doubtMs?: Doubt },
): Step[] {
  const stacks = new Map(shown.map(({ to }) => [to, [] as Step[]]));
  for (const step of shown) stacks.get(step.to)?.push(step);
  const latestFirst = inOrder(whole, doubtMs).filter(isWanted).toReversed();
  return latestFirst.flatMap(({ to }) => stacks.get(to)?.pop() ?? []).toReversed();
}

/** If machines answer each other, each waits for another. Then the one whose sender has stepped last goes first. */
function firstOf<Step extends OrderedStep>(
  heads: readonly Step[],
  lastPlaces: ReadonlyMap<string, number>,
  doubtMs: Doubt,
): Step {
  const earliestMs = Math.min(...heads.map(({ atMs }) => atMs));
  const possibleCauseOf = ({ from, to, isFromMachine, atMs }: Step): Step | undefined =>
    heads.find((other) => isFromMachine && from !== to && other.to === from && other.atMs <= atMs + doubtMs(from, to));
  const candidates = new Set(heads.filter(({ atMs }) => atMs === earliestMs));
  for (const step of candidates) {
    const cause = possibleCauseOf(step);
    if (cause === undefined) return step;
    candidates.add(cause);
  }
  const senderPlaceOf = ({ from }: Step): number => lastPlaces.get(from) ?? -1;
  return [...candidates].reduce((first, step) => (senderPlaceOf(step) > senderPlaceOf(first) ? step : first));
}
