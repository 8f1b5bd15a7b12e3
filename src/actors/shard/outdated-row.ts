/** Decides whether a sleeping actor has to be woken after a deploy. It writes nothing. */
import { isDeepStrictEqual } from "node:util";
import { storedWakeAtMs } from "../../../machines/actors/progress.js";
import type { StoredActor } from "../state/state.js";
import { machinesWithAlways } from "../statechart/new-always.js";
import { decodeSnapshot } from "../statechart/snapshot-codec.js";
import {
  activate,
  type Activated,
  dueAlways,
  type Stepped,
  type Surroundings,
  tooNewReason,
} from "./residents/activation.js";
import { type ActorRecord, fromRow } from "./steps/record.js";

export type WakeDecision =
  | { readonly type: "leave" }
  | { readonly type: "wake" }
  | { readonly type: "failure"; readonly reason: string };

/** An actor is left asleep if nobody can tell: its next event, timer or read migrates it in time. */
export function wakeDecisionOn(around: Surroundings, row: StoredActor, nowMs: number): WakeDecision {
  if (tooNewReason(around.kind, row) !== null) return { type: "leave" };
  const record = fromRow(row);
  const activation = activate(around, record);
  if (activation.actor === null) {
    return row.status === "paused" ? { type: "leave" } : { type: "failure", reason: activation.reason };
  }
  const { migrated } = activation;
  const isOutdated = migrated !== null && waitsOtherwise(row, record, migrated);
  if (dueAlways(around, record, activation, nowMs).length > 0) return { type: "wake" };
  if (row.status === "active" && mustMove(around, record, activation))
    return { type: "failure", reason: "an always transition is due, but taking it fails" };
  return { type: isOutdated ? "wake" : "leave" };
}

/** Whether one of the actor's machines is in a state in which it cannot rest. */
function mustMove({ kind }: Surroundings, record: ActorRecord, { actor, migrated, alwaysPaths }: Activated): boolean {
  if (alwaysPaths.length === 0) return false;
  const { root } = decodeSnapshot((migrated ?? record).snapshot);
  return machinesWithAlways(kind.machine, root, actor.listedActors(), false).length > 0;
}

/** Whether the migrated actor has to wake before its stored time, or has gained or lost an invocation. */
function waitsOtherwise(row: StoredActor, record: ActorRecord, migrated: Stepped): boolean {
  const oversleeps = (storedWakeAtMs({ ...record, ...migrated }, null) ?? Infinity) < (row.wakeAtMs ?? Infinity);
  return oversleeps || !isDeepStrictEqual(serialsOf(record), serialsOf(migrated));
}

function serialsOf({ invocations }: Stepped): ReadonlySet<number> {
  return new Set(invocations.map(({ serial }) => serial));
}
