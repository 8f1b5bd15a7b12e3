/** The changes of an actor's record by which a deploy postpones timeouts. `machines/actors/holds.ts` has the rules. */
import {
  hasTimerSoon,
  isHeld,
  joinHolds,
  postponedToMs,
  withHold,
  withHoldEnded,
  withInheritedHolds,
  withPostponedTimer,
} from "../../../../machines/actors/holds.js";
import { handoffOf, type Hold, isInvoked, retryOf } from "../../../../machines/actors/progress.js";
import { type ShardContext, wholeNowMs } from "../context.js";
import type { Stepped } from "../residents/activation.js";
import type { ActorRecord } from "../steps/record.js";

/** Whether the shard starts no promises now, because it is about to close or its replica has not started yet. */
export function holdsInvocations({ windDown, host }: ShardContext): boolean {
  return windDown.hasBegun || host.gate?.isOpen === false;
}

/** Begins a hold of these invocations, which do not run here. A task or run is held only if no other host can run it. */
export function withHolds(context: ShardContext, record: ActorRecord, serials: readonly number[]): ActorRecord {
  const nowMs = wholeNowMs(context);
  if (!hasTimerSoon(record, nowMs)) return record;
  let next = record;
  for (const serial of serials) {
    if (!isInvoked(record, serial) || isHeld(next, serial)) continue;
    if (handoffOf(record, serial) !== undefined && context.host.isAlone?.() !== true) continue;
    next = { ...next, retries: withHold(next, serial, nowMs) };
  }
  return next;
}

/** Ends the hold of an invocation that starts now, if it has one. */
export function withStart(context: ShardContext, record: ActorRecord, serial: number): ActorRecord {
  return isHeld(record, serial) ? { ...record, retries: withHoldEnded(record, serial, wholeNowMs(context)) } : record;
}

/** Leaves the holds of the invocations that a step ends to the timers that were pending before it (AHO3). */
export function withHoldsPassedOn(context: ShardContext, base: ActorRecord, stepped: Stepped): ActorRecord {
  if (base.retries.length === 0) return base;
  const holds = endedBy(base, stepped).flatMap((serial) => holdOf(context, base, serial) ?? []);
  if (holds.length === 0) return base;
  const nowMs = wholeNowMs(context);
  let next = base;
  for (const timer of base.timers) next = { ...next, retries: withInheritedHolds(next, timer, holds, nowMs) };
  return next;
}

/** Returns the record with its first timer postponed, or null if that timer may fire. `fired` is the result of its step. */
export function withTimeoutPostponed(context: ShardContext, head: ActorRecord, fired: ActorRecord): ActorRecord | null {
  const [timer] = head.timers;
  if (timer === undefined || head.retries.length === 0) return null;
  const nowMs = wholeNowMs(context);
  const stopped = endedBy(head, fired);
  if (stopped.length === 0) return null;
  const holds = [timer.serial, ...stopped].flatMap((serial) => holdOf(context, head, serial) ?? []);
  if (holds.length === 0) return null;
  const atMs = postponedToMs(timer.dueAtMs, holds.reduce(joinHolds), nowMs);
  return atMs > nowMs ? { ...head, retries: withPostponedTimer(head, timer.serial, atMs) } : null;
}

/** Returns the serials of the invocations that a step ends. */
function endedBy(before: ActorRecord, after: Stepped): readonly number[] {
  const serials = before.invocations.map(({ serial }) => serial);
  return serials.filter((serial) => !after.invocations.some((each) => each.serial === serial));
}

/** A shard does not see a task or run start. Its hold ends when a replica begins to serve. */
function holdOf(context: ShardContext, record: ActorRecord, serial: number): Hold | undefined {
  const hold = retryOf(record, serial)?.hold;
  if (hold === undefined || handoffOf(record, serial) === undefined || holdsInvocations(context)) return hold;
  return { ...hold, untilMs: context.host.servingSinceMs?.() ?? hold.sinceMs };
}
