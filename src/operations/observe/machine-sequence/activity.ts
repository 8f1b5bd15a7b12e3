/**
 * Ranks machine nodes by their activity, so that a diagram reads those with something to show. Only a node itself knows when
 * it has stepped, and a tree may have too many to ask. So each survey asks a bounded number, those that have waited longest
 * first, and the others keep their earlier answers.
 */
import { FRESH_WITH_CRASH } from "../crashes.js";
import { readMachine } from "../machines.js";
import type { Memo } from "../memo.js";
import type { Source } from "../source.js";
import { offsetRange } from "./clocks.js";
import { isInScope } from "./selection.js";

/** Times are by the reader's clock, and 0 for never. */
interface Activity {
  readonly askedAtMs: number;
  /** When it last ignored an event. For a machine that has crashed or does not answer, it is the latest possible time. */
  readonly problemAtMs: number;
  readonly steppedAtMs: number;
}

const SURVEYED_MAX = 1_000;
const AT_ONCE_MAX = 200;
const NOT_ASKED: Activity = { askedAtMs: 0, problemAtMs: 0, steppedAtMs: 0 };

/** The answers so far, for each observer. */
const surveys = new WeakMap<Memo, Map<string, Activity>>();

/** Nodes in the scope come first, then those with the latest problem, and then those with the latest step. */
export async function byActivity(source: Source, scope: string, paths: readonly string[]): Promise<string[]> {
  const known = knownActivities(source, paths);
  const sorted = (compare: (one: Activity, other: Activity) => number): string[] =>
    paths
      .map((path) => ({ path, isInside: isInScope(scope, path), ...(known.get(path) ?? NOT_ASKED) }))
      .toSorted((one, other) => Number(other.isInside) - Number(one.isInside) || compare(one, other))
      .map(({ path }) => path);
  await survey(source, sorted((one, other) => one.askedAtMs - other.askedAtMs).slice(0, SURVEYED_MAX), known);
  return sorted((one, other) => other.problemAtMs - one.problemAtMs || other.steppedAtMs - one.steppedAtMs);
}

/** Forgets the nodes that are no longer among the paths. */
function knownActivities({ memo }: Source, paths: readonly string[]): Map<string, Activity> {
  const known = surveys.get(memo) ?? new Map<string, Activity>();
  surveys.set(memo, known);
  const present = new Set(paths);
  for (const path of known.keys()) if (!present.has(path)) known.delete(path);
  return known;
}

/** Asks no further nodes once the time for one answer has passed. */
async function survey(source: Source, paths: readonly string[], known: Map<string, Activity>): Promise<void> {
  const { clock } = source.endpoint;
  const endMs = clock.now() + source.within.timeoutMs;
  const ask = async (path: string): Promise<void> => void known.set(path, await activityOf(source, path));
  for (let start = 0; start < paths.length && clock.now() < endMs; start += AT_ONCE_MAX) {
    await Promise.all(paths.slice(start, start + AT_ONCE_MAX).map(ask));
  }
}

async function activityOf(source: Source, path: string): Promise<Activity> {
  const { clock } = source.endpoint;
  const askedAtMs = clock.wallNow();
  const detail = await readMachine(source, path, { ...FRESH_WITH_CRASH, isBrief: true }).catch(() => null);
  if (detail === null || detail.current?.status === "error")
    return { askedAtMs, problemAtMs: Number.MAX_SAFE_INTEGER, steppedAtMs: 0 };
  // The least correction that fits, so that a slow answer does not change the rank of a machine whose clock is right.
  const { minMs, maxMs } = offsetRange(detail.atMs, askedAtMs, clock.wallNow());
  const offsetMs = Math.min(Math.max(0, minMs), maxMs);
  const corrected = (atMs = NaN): number => atMs - offsetMs || 0;
  return { askedAtMs, problemAtMs: corrected(detail.ignoredAtMs), steppedAtMs: corrected(detail.current?.atMs) };
}
