/** How messages are named in inspectors, sequence diagrams and traces. It runs in browsers, too. */
import type { RecordedEvent } from "../tree/protocol/sequence.js";

/** The protocol's name for a message and the name of its call: `COORD_COMMAND echo` for the kind `command.run`. */
export function labelOf(kind: string, name: string | undefined): string {
  const type = `COORD_${kind.replace(/\..*/s, "").toUpperCase()}`;
  return name === undefined ? type : `${type} ${name}`;
}

const KINDS_WITH_EVENTS: ReadonlySet<string> = new Set([
  "command.run",
  "status.call",
  "status.request",
  "command.event",
  "status.event",
]);

/** The labels of a recorded message. A post or a call to a machine has the type of each event, and a call's answer names it. */
export function labelsOf({
  kind,
  name,
  eventTypes = [],
}: Pick<RecordedEvent, "kind" | "name" | "eventTypes">): readonly string[] {
  if (eventTypes.length > 0 && KINDS_WITH_EVENTS.has(kind)) return eventTypes;
  return [labelOf(kind, eventTypes[0] ?? name)];
}
