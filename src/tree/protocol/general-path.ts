/**
 * The codec's general path: maps any frame to and from lists by the layouts, and has msgpackr pack and unpack the lists.
 * This path alone decides whether a frame is malformed, and why.
 */
import { FRAME_MESSAGES_MAX, isId, isUint } from "./fields.js";
import { FIELD_FORMATS, isEmpty } from "./formats.js";
import { type Direction, ENVELOPE_LENGTH, KIND_BY_NUMBERS, LAYOUTS, layoutKey, NUMBER_MAX } from "./layouts.js";
import type { Frame, Message, UnknownMessage } from "./messages.js";
import { packr, plainView, unpackChecked } from "./msgpack.js";
import { isWellFormed } from "./well-formed.js";

/** A frame of messages that this version knows. */
export interface Outgoing extends Frame {
  readonly messages: readonly Message[];
  /** Returns the time again. It is called after the messages were read, so that it matches what is left of their deadlines. */
  stamp?(): number | undefined;
}

export type Decoded =
  | { readonly kind: "frame"; readonly frame: Frame }
  /** `reason` is one of a few fixed texts, fit for counting. */
  | { readonly kind: "malformed"; readonly reason: string };

/** msgpackr's buffer grows to a multiple of the largest frame and never shrinks, so a larger frame has it replaced. */
const BUFFER_BYTES = 262_144;

export function packFrame(frame: Outgoing): Uint8Array {
  const { version, session, ack, broadcastAck, credit, writtenAtMs } = frame;
  const list = [version, session, ack, broadcastAck, Math.trunc(credit), frame.messages.map(messageToList)];
  if (writtenAtMs !== undefined) list.push(Math.trunc(frame.stamp?.() ?? writtenAtMs));
  const bytes = plainView(packr.pack(list));
  if (bytes.length > BUFFER_BYTES) packr.useBuffer(Buffer.allocUnsafeSlow(BUFFER_BYTES));
  return bytes;
}

function messageToList(message: Message): unknown[] {
  const { type, number, fields } = LAYOUTS[message.kind];
  const values = message as unknown as Readonly<Record<string, unknown>>;
  const list: unknown[] = [type, number, message.seq];
  let neededLength = list.length;
  for (const [name, fieldType, optional] of fields) {
    const format = FIELD_FORMATS[fieldType];
    const value = format.toWire(optional ? (values[name] ?? format.empty) : values[name]);
    list.push(value);
    if (!optional || !isEmpty(value)) neededLength = list.length;
  }
  // Empty optional fields at the end are left out.
  while (list.length > neededLength) list.pop();
  return list;
}

export function unpackFrame(bytes: Uint8Array, direction: Direction): Decoded {
  const list = unpackChecked(bytes);
  if (isList(list) && list.length >= 6) return frameFromList(list, direction);
  return malformed(isWellFormed(bytes, { allowTimestamps: false }) ? "not a frame" : "not MessagePack");
}

function frameFromList(list: readonly unknown[], direction: Direction): Decoded {
  const [version, session, ack, broadcastAck, credit, lists, time] = list;
  if (!isUint(version) || version < 1) return malformed("bad version");
  if (!isId(session) || !isUint(ack) || !isUint(broadcastAck) || !isUint(credit)) return malformed("bad header");
  if (!isList(lists) || lists.length > FRAME_MESSAGES_MAX) return malformed("bad messages");
  const messages = lists.map((each) => (isList(each) ? messageFromList(each, direction) : null));
  if (!messages.every((message) => message !== null)) return malformed("bad message");
  const writtenAtMs = isUint(time) ? time : undefined;
  return { kind: "frame", frame: { version, session, ack, broadcastAck, credit, messages, writtenAtMs } };
}

function messageFromList(list: readonly unknown[], direction: Direction): Message | UnknownMessage | null {
  const [type, number, seq] = list;
  if (!isUint(type) || type > NUMBER_MAX || !isUint(number) || number > NUMBER_MAX) return null;
  if (typeof seq !== "number" || !Number.isSafeInteger(seq)) return null;
  const kind = KIND_BY_NUMBERS.get(layoutKey(type, number));
  if (kind === undefined) return { kind: "unknown", seq, type, unknownKind: number };
  return LAYOUTS[kind].direction === direction ? knownFromList(list, kind, seq) : null;
}

function knownFromList(list: readonly unknown[], kind: Message["kind"], seq: number): Message | null {
  const message: Record<string, unknown> = { kind, seq };
  let place = ENVELOPE_LENGTH;
  for (const [name, type, optional] of LAYOUTS[kind].fields) {
    const format = FIELD_FORMATS[type];
    const value = optional && place >= list.length ? format.empty : format.fromWire(list[place]);
    if (value === undefined) return null;
    message[name] = value;
    place++;
  }
  return message as unknown as Message;
}

function isList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value);
}

function malformed(reason: string): Decoded {
  return { kind: "malformed", reason };
}
