/** Warns of an event that a machine has ignored because it may be for a removed child. */
import { shortened } from "../../../base/mishaps.js";
import type { ActorKind } from "../../kind/actor-kind.js";
import type { ShardContext } from "../context.js";

const warned = new WeakSet<ActorKind>();

/** Each kind gets one warning. */
export function warnOfUnknownChild({ kind, logger }: ShardContext, id: string, childId: string): void {
  if (warned.has(kind)) return;
  warned.add(kind);
  const child = shortened(childId, 100);
  logger.warn(
    { event: "actor.unknownChild", kind: kind.name, id, child },
    `an event to the unknown child ${child} is ignored: unless that child has finished, correct the id in sendTo`,
  );
}
