/** Where a browser continues with an actor: after the last step that it has seen, or when it began to listen. */
import { isLaterStep, isSameStep, type StepKey, type StepMark } from "../../actors/shard/steps/step-mark.js";
import type { WatchTarget } from "../browser/wire.js";
import type { ActorFeed, FeedState } from "./actor-feed.js";
import { Rejection } from "./rejection.js";

export interface ReaderStart extends Pick<WatchTarget, "runs" | "current"> {
  readonly step: StepKey | null;
  /** Whether the browser shows a view of the actor. */
  readonly isShown: boolean;
  /** The wall time from which events are wanted if there is no `step`. It errs towards the past. */
  readonly listenedAtMs: number;
}

/** A request that seems to have taken longer comes from a browser whose clock is off. */
const TRANSIT_MAX_MS = 10_000;
/** Assumed for such a browser, which drops the events that prove too old. */
const TRANSIT_GUESS_MS = 3_000;

/** `arrivedAtMs` is the gateway's wall time of the request, and `sentAtMs` the browser's. */
export function readerStartOf(target: WatchTarget, arrivedAtMs: number, sentAtMs = arrivedAtMs): ReaderStart {
  const { seen, after, runs, current, listenedMs } = target;
  const last = seen ?? after ?? null;
  const transitMs = arrivedAtMs - sentAtMs;
  const isPlausible = transitMs >= 0 && transitMs <= TRANSIT_MAX_MS;
  const agoMs = listenedMs === undefined ? 0 : listenedMs + (isPlausible ? transitMs : TRANSIT_GUESS_MS);
  const step = last && { createdAtMs: last[0], revision: last[1] };
  return { step, isShown: seen !== null, listenedAtMs: arrivedAtMs - agoMs, runs, current };
}

export function isAfterStart(step: StepMark, start: ReaderStart): boolean {
  return start.step === null ? step.atMs >= start.listenedAtMs : isLaterStep(step, start.step);
}

/** Whether the browser may have missed events that the feed's log neither has nor marks as a gap. */
export function hasGapAtStart(start: ReaderStart, feed: ActorFeed, { value }: FeedState): boolean {
  if (!hasChangedSince(start, value)) return false;
  const [owner, currentAtMs] = start.current ?? [feed.owner, start.step === null ? start.listenedAtMs : -Infinity];
  const { lost } = feed.log;
  return owner !== feed.owner || currentAtMs < feed.coveredSinceMs || (lost !== null && isAfterStart(lost, start));
}

function hasChangedSince({ step, isShown, listenedAtMs }: ReaderStart, value: FeedState["value"]): boolean {
  if (value instanceof Rejection) return isShown;
  return step === null ? value.updatedAtMs >= listenedAtMs : !isSameStep(step, value);
}
