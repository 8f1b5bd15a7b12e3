/** What a node has lately sent, received and decided. The node records it from the first reading on, for as long as it is read. */
import { isReservedName } from "../../tree/protocol/direct.js";
import { isText } from "../../tree/protocol/fields.js";
import { parentPath } from "../../tree/protocol/path.js";
import { decodePayload } from "../../tree/protocol/payloads/payload.js";
import {
  allBelow,
  EVENT_TYPES_MAX,
  EVENTS_MAX,
  type RecordedEvent,
  SEQUENCE,
  type SequencePage,
  type SequenceQuestion,
} from "../../tree/protocol/sequence.js";
import { param } from "./params.js";
import { type Payload, payload } from "./payloads.js";
import { reading, type Source } from "./source.js";

export interface SequenceEvent extends Omit<RecordedEvent, "payload"> {
  readonly payload: Payload | null;
}

export interface Sequence extends Omit<SequencePage, "events"> {
  readonly events: readonly SequenceEvent[];
}

export const SEQUENCE_READINGS = {
  sequence: reading(
    {
      path: param.path,
      recording: param.optional(param.text, ""),
      after: param.optional(param.integer(), 0),
      heartbeats: param.optional(param.flag, false),
    },
    (source, params) => readSequence(source, params),
  ),
};

export async function readSequence(
  { endpoint, within }: Pick<Source, "endpoint" | "within">,
  { path, ...question }: SequenceQuestion & { readonly path: string },
): Promise<Sequence> {
  const page: SequencePage = await endpoint.call(path, SEQUENCE, question, within);
  const events = page.events
    .filter((event) => isWitnessedBy(path, event) && hasValidEvents(event) && !isLookingBy(endpoint.path, event))
    .slice(-EVENTS_MAX);
  return { ...page, events: events.map((event) => ({ ...event, payload: payloadOf(event) })) };
}

/** One node must not be able to break the inspector's picture of all, or to paint other nodes in it. */
function isWitnessedBy(path: string, { from, to, kind, name = "", atMs, snapshot }: RecordedEvent): boolean {
  if (![from, to, kind, name].every(isText) || !Number.isFinite(atMs) || snapshot === null) return false;
  if (snapshot !== undefined) return from === path && to === path;
  return from === path || to === path || (from === parentPath(path) && to === allBelow(from));
}

function hasValidEvents({ eventTypes = [], eventSenders = [] }: RecordedEvent): boolean {
  return [eventTypes, eventSenders].every(
    (names) => Array.isArray(names) && names.length <= EVENT_TYPES_MAX && names.every(isText),
  );
}

/** The reader's own questions to the services, which a dashboard asks each second. */
function isLookingBy(reader: string, { from, to, name = "" }: RecordedEvent): boolean {
  return (from === reader || to === reader) && /^ft-.*\.ask$/.test(name);
}

/**
 * The services carry users' values as bytes, in which no field can be hidden, and the answer of `serveSteps` does not say of which
 * step it is the result.
 */
function isBeyondHiding({ kind, name = "" }: RecordedEvent): boolean {
  return isReservedName(name) || (name === "steps@1.run" && (kind === "complete.command" || kind === "command.reply"));
}

/** A node passes on bytes without reading them, so they may be garbled. */
function payloadOf(event: RecordedEvent): Payload | null {
  if (isBeyondHiding(event)) return null;
  try {
    return payload(event.payload && decodePayload(event.payload, "payload"));
  } catch {
    return null;
  }
}
