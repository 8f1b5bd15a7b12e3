/**
 * Tries the model's paths that hold one call for a round, by the rules of `race-rounds.ts`. The breadth-first search ends
 * long before the second round of a tree with several machines.
 *
 * Those with the fewest inputs come first. Arrivals do not count, because only the oldest call can arrive (ROU1).
 */
import { wouldTake } from "../races/race-held-call.js";
import type { Move } from "./moves.js";
import type { Call } from "./state.js";
import { restoreOutside } from "./value-text.js";
import type { Visit, Visits } from "./visits.js";

/** So many arrivals in a row count as an input, because machines may answer each other for ever. */
const ARRIVALS_PER_INPUT = 50;

interface Hold {
  readonly from: string;
  readonly to: string;
  /** Whether an event has waited behind the call before the last move (ROU3). */
  readonly hasHadBehind: boolean;
  readonly hasHadInput: boolean;
}

interface Reached {
  readonly visit: Visit;
  /** A path has one hold. */
  readonly hold: Hold | "unused" | "over";
  /** The arrivals since the last input. */
  readonly arrivals: number;
  /** The receiver of the call that has just arrived. */
  readonly receiver?: string | undefined;
}

interface Choice {
  readonly move: Move;
  readonly hold: Reached["hold"];
}

/** Returns whether it has tried all such paths. */
export async function searchLateRounds(visits: Visits, stepsMax: number): Promise<boolean> {
  const seen = new Set<string>();
  const isNew = ({ visit, hold }: Reached): boolean => {
    const key = visits.keyOf(visit);
    if (seen.has(key + JSON.stringify(hold)) || (hold === "over" && seen.has(key + JSON.stringify("unused"))))
      return false;
    seen.add(key + JSON.stringify(hold));
    return true;
  };
  for (let level: Reached[] = [{ visit: visits.origin, hold: "unused", arrivals: 0 }]; level.length > 0;) {
    const next: Reached[] = [];
    // An arrival adds to this level.
    for (const from of level) {
      for (const { move, hold } of choicesOf(from, visits.movesFrom(from.visit))) {
        if (visits.mustEnd(stepsMax)) return false;
        const visit = await visits.take(from.visit, move);
        if (visit === null) continue;
        const arrivals = move.call === undefined ? 0 : (from.arrivals + 1) % ARRIVALS_PER_INPUT;
        const reached = { visit, hold, arrivals, receiver: move.call?.to };
        if (isNew(reached)) (arrivals === 0 ? next : level).push(reached);
      }
    }
    level = next;
  }
  return true;
}

function choicesOf(reached: Reached, moves: readonly Move[]): readonly Choice[] {
  const { hold } = reached;
  if (typeof hold !== "string") {
    const hasBehind = reached.visit.state.calls.some((call) => isHeld(call, hold) && call.behind.length > 0);
    const nextHold = { ...hold, hasHadBehind: hold.hasHadBehind || hasBehind };
    return [...ordinaryChoices(moves, nextHold), ...releases(reached, hold, moves)];
  }
  const oldest = moves.find(({ call }) => call !== undefined)?.call;
  if (hold === "over" || oldest === undefined) return ordinaryChoices(moves, hold);
  const newHold = { from: oldest.from, to: oldest.to, hasHadBehind: oldest.behind.length > 0, hasHadInput: false };
  return [...ordinaryChoices(moves, hold), ...ordinaryChoices(moves, newHold)];
}

/** ROU1 */
function ordinaryChoices(moves: readonly Move[], hold: Reached["hold"]): readonly Choice[] {
  const arrival = moves.find(({ call }) => call !== undefined && !isHeld(call, hold));
  if (arrival !== undefined) return [{ move: arrival, hold }];
  const inputs = moves.filter(({ call, isDeviation }) => call === undefined && isDeviation !== true);
  return inputs.map((move) => ({ move, hold: typeof hold === "string" ? hold : { ...hold, hasHadInput: true } }));
}

/** ROU2, ROU3 */
function releases({ visit, arrivals, receiver }: Reached, hold: Hold, moves: readonly Move[]): readonly Choice[] {
  const move = moves.find(({ call }) => call !== undefined && isHeld(call, hold));
  if (move?.call === undefined || !hold.hasHadInput) return [];
  const { events, behind } = move.call;
  const snapshot = visit.state.members[hold.to]?.snapshot;
  const hasRepeat = !hold.hasHadBehind && behind.some(({ event }) => event.type === events[0]?.event.type);
  const repeats = hasRepeat ? [{ move, hold: { ...hold, hasHadBehind: true, hasHadInput: false } }] : [];
  if (arrivals > 0 && receiver !== hold.to) return repeats;
  // A guard may read the outside state.
  restoreOutside(visit.outside);
  return events.some(({ event }) => wouldTake(snapshot, event)) ? [...repeats, { move, hold: "over" }] : repeats;
}

function isHeld({ from, to }: Call, hold: Reached["hold"]): boolean {
  return typeof hold !== "string" && hold.from === from && hold.to === to;
}
