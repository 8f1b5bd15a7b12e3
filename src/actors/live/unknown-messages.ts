/**
 * Logs an event of `sendToActor` for which the receiving kind has no transition. The sender checks it, because a receiver
 * cannot tell a machine from any other caller, and because a newer sender knows the newer machine.
 */
import { propertyOf } from "../../base/mishaps.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import { isUnknownEvent, logUnknownEvent } from "../../machine-nodes/events/unknown-events.js";
import { isMachine } from "../../statechart/describe.js";
import { surroundingsOf } from "../../statechart/host.js";
import type { DeclaredKind } from "../kind/declared-kinds.js";

/** `args` are those of the sending action. `kind` is undefined if this process does not declare it. */
export function logIfUnknownTo(kind: DeclaredKind | undefined, event: unknown, args: unknown): void {
  // A kind that a user has built by hand may lack anything but its name.
  if (!isMachine(kind?.machine) || propertyOf(kind.settings, "events") !== undefined) return;
  const type = propertyOf(event, "type");
  if (typeof type !== "string" || !isUnknownEvent(kind.machine, type)) return;
  const { node, actor } = surroundingsOf(propertyOf(args, "system") as object);
  const core = node && coreOf(node);
  if (core === undefined) return;
  const from = actor === undefined ? core.path : `the kind ${actor.kind}`;
  logUnknownEvent(core, kind.machine, { type, from, to: `the kind ${kind.name}` });
}
