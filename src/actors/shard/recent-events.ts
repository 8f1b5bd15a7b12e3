/** The latest events of an actor. They stay encoded, because each commit writes all of them and only `explain` reads them. */
import type { StateValue } from "xstate";
import { decodePayload, encodePayload } from "../../protocol/payload.js";
import { survey } from "../../protocol/well-formed.js";
import { Writer } from "../../protocol/writer.js";
import { KEPT_SLAB_BYTES } from "../../statechart/snapshot-codec.js";
import type { StepSource } from "../kind/views.js";

export type Recent = readonly [type: string, source: StepSource, atMs: number, value: StateValue];

export interface RecentEvents {
  readonly count: number;
  /** The encoded events, the oldest first, without the header of a list. */
  readonly bytes: Uint8Array;
}

export const NO_RECENT_EVENTS: RecentEvents = { count: 0, bytes: new Uint8Array(0) };

const ANY_PAYLOAD = { allowTimestamps: true };
const writer = new Writer(KEPT_SLAB_BYTES);

export function toRecentEvents(events: readonly Recent[]): RecentEvents {
  for (const encoded of events.map(encodeEvent)) writer.raw(encoded);
  return { count: events.length, bytes: writer.take() };
}

/** Appends an event, and drops the oldest ones beyond `countMax`. */
export function withEvent({ count, bytes }: RecentEvents, event: Recent, countMax: number): RecentEvents {
  if (countMax === 0) return NO_RECENT_EVENTS;
  const encoded = encodeEvent(event);
  let start = 0;
  for (let left = count; left >= countMax; left--) start = survey(bytes, start, ANY_PAYLOAD).end;
  writer.raw(bytes.subarray(start));
  writer.raw(encoded);
  return { count: Math.min(count + 1, countMax), bytes: writer.take() };
}

/** Writes the events as one list. */
export function writeRecentEvents(to: Writer, { count, bytes }: RecentEvents): void {
  to.list(count);
  to.raw(bytes);
}

export function decodeRecentEvents(events: RecentEvents): readonly Recent[] {
  writeRecentEvents(writer, events);
  return decodePayload(writer.take(), "the recent events") as Recent[];
}

function encodeEvent(event: Recent): Uint8Array {
  return encodePayload(event, "the event");
}
