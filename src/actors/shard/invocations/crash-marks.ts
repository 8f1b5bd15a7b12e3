/** The changes of an actor's record by which crashes are counted. `machines/actors/interruptions.ts` has the rules. */
import {
  interruptionsOf,
  isCulprit,
  isMarkedBy,
  marked,
  suspicionOf,
  withInterruptions,
} from "../../../../machines/actors/interruptions.js";
import { handoffOf, type Interruptions, isInvoked } from "../../../../machines/actors/progress.js";
import { shortened } from "../../../base/mishaps.js";
import { type InvocationEntry, invocationName } from "../../statechart/durable-persist.js";
import { type ShardContext, wholeNowMs } from "../context.js";
import type { ActorRecord } from "../steps/record.js";

/**
 * For an actor that was just loaded: marks the invocations that are about to start again, or pauses the actor if one of
 * them kills its hosts. A suspect is marked when its turn comes.
 */
export function withRestartsMarked(context: ShardContext, record: ActorRecord): ActorRecord {
  const { host, windDown } = context;
  if (windDown.isOver || host.interruptionsMax === Infinity) return record;
  let next = record;
  for (const invocation of record.invocations.filter(({ serial }) => isInvoked(record, serial))) {
    if (handoffOf(record, invocation.serial) !== undefined) continue;
    const before = interruptionsOf(record, invocation.serial, host);
    const isTrusted = host.trusted.has(record, invocation.serial);
    if (!isTrusted && isCulprit(before, host)) return pausedFor(context, record, invocation, before);
    if (isTrusted || suspicionOf(before, host) === null)
      next = withMarks(context, next, invocation.serial, marked(before, host, null));
  }
  return next;
}

/** Takes this host's marks back: it stops in order. */
export function withoutOwnMarks(context: ShardContext, record: ActorRecord): ActorRecord {
  let next = record;
  for (const { serial } of record.invocations) {
    if (!isMarkedBy(record, serial, context.host)) continue;
    next = withMarks(context, next, serial, interruptionsOf(record, serial, context.host));
  }
  return next;
}

export function withMarks(
  context: ShardContext,
  record: ActorRecord,
  serial: number,
  interruptions: Interruptions | null,
): ActorRecord {
  return { ...record, retries: withInterruptions(record, serial, interruptions, wholeNowMs(context)) };
}

function pausedFor(
  context: ShardContext,
  record: ActorRecord,
  invocation: InvocationEntry,
  { hosts }: Interruptions,
): ActorRecord {
  const name = shortened(invocationName(invocation), 100);
  const times = hosts.length === 1 ? "once" : `${hosts.length} times`;
  const reason = `the invocation ${name} seems to kill its process: it was restarted ${times}, and its host died each time, last while it ran alone`;
  const { serial } = invocation;
  return { ...record, pause: { cause: "invocation", serial, reason, atMs: wholeNowMs(context), error: null } };
}
