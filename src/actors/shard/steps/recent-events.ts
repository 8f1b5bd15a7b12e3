/** The latest events of an actor. They stay encoded, because each commit writes all of them and few calls read them. */
import type { StateValue } from "xstate";
import { shardOf } from "../../../../machines/actors/placement.js";
import { decodePayload, encodePayload } from "../../../tree/protocol/payloads/payload.js";
import { survey } from "../../../tree/protocol/well-formed.js";
import { Writer } from "../../../tree/protocol/writer.js";
import type { Sender } from "../../../statechart/steps/step-marks.js";
import { KEPT_SLAB_BYTES } from "../../statechart/snapshot-codec.js";
import type { StepSource } from "../../kind/views.js";

/** An event from a caller or another actor has a `receipt`. Stored events may lack it. */
export type Recent = readonly [
  type: string,
  source: StepSource,
  atMs: number,
  value: StateValue,
  receipt?: number | undefined,
];

const NO_SENDERS: readonly never[] = [];

export class RecentEvents {
  readonly count: number;
  /** The encoded events, the oldest first, without the header of a list. */
  readonly bytes: Uint8Array;
  /** Those of the last events, the oldest first. They are not stored, so a loaded actor has none. */
  readonly senders: readonly (Sender | null)[];

  constructor(count: number, bytes: Uint8Array, senders: RecentEvents["senders"] = NO_SENDERS) {
    this.count = count;
    this.bytes = bytes;
    this.senders = senders;
  }
}

export const NO_RECENT_EVENTS = new RecentEvents(0, new Uint8Array(0));

const ANY_PAYLOAD = { allowTimestamps: true };
const writer = new Writer(KEPT_SLAB_BYTES);

export function toRecentEvents(events: readonly Recent[]): RecentEvents {
  for (const encoded of events.map((event) => encodePayload(event, "the event"))) writer.raw(encoded);
  return new RecentEvents(events.length, writer.take());
}

/** Appends an event, whose type must be well-formed, and drops the oldest ones beyond `countMax`. */
export function withEvent(
  { count, bytes, senders }: RecentEvents,
  [type, source, atMs, value, receipt]: Recent,
  countMax: number,
  sender: Sender | null = null,
): RecentEvents {
  if (countMax === 0) return NO_RECENT_EVENTS;
  const state = typeof value === "string" && value.isWellFormed() ? value : encodePayload(value, "the state");
  let start = 0;
  for (let left = count; left >= countMax; left--) start = survey(bytes, start, ANY_PAYLOAD).end;
  writer.raw(bytes.subarray(start));
  writer.list(receipt === undefined ? 4 : 5);
  writer.text(type);
  writer.text(source);
  writer.number(atMs);
  if (typeof state === "string") writer.text(state);
  else writer.raw(state);
  if (receipt !== undefined) writer.number(receipt);
  return new RecentEvents(Math.min(count + 1, countMax), writer.take(), withSender(senders, sender, countMax));
}

/** An actor with one steady sender keeps its list, and equal senders share one object. */
function withSender(
  senders: RecentEvents["senders"],
  sender: Sender | null,
  countMax: number,
): RecentEvents["senders"] {
  if (sender === null && senders.length === 0) return senders;
  const known = sender && senders.find((each) => each?.name === sender.name && each.isMachine === sender.isMachine);
  const isFull = senders.length >= countMax;
  if (isFull && senders.every((each) => each === known)) return senders;
  return senders.slice(isFull ? 1 : 0).concat([known ?? sender]);
}

/** Stands for the hash of an event without a key. No key has it. */
const NO_KEY = -1;

/** Packs a 31-bit hash of a call's idempotency key, and whether its event was handled. It is part of the stored format. */
export function receiptOf(key: string | undefined, isHandled: boolean): number {
  return 2 * (key === undefined ? NO_KEY : shardOf(key, 2 ** 31)) + Number(isHandled);
}

export function isHandledBy(receipt: number): boolean {
  return receipt % 2 !== 0;
}

/** Whether the event with this used key was handled, or undefined if it is not among these. */
export function wasHandled(events: RecentEvents, key: string): boolean | undefined {
  const receipt = eventUnder(events, key)?.[4];
  return receipt === undefined ? undefined : isHandledBy(receipt);
}

/** The type of the event with this used key, or undefined if it is not among these. */
export function typeUnder(events: RecentEvents, key: string): string | undefined {
  return eventUnder(events, key)?.[0];
}

function eventUnder(events: RecentEvents, key: string): Recent | undefined {
  const [ignored, handled] = [receiptOf(key, false), receiptOf(key, true)];
  return decodeRecentEvents(events).findLast(([, , , , receipt]) => receipt === ignored || receipt === handled);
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
