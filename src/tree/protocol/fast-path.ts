/**
 * The codec's fast path: writes and reads a frame of only calls, answers and reports in one pass, without lists in
 * between (decision 28). Acknowledgements and credit are in every frame's header, so they take no frame off this path.
 *
 * Both functions return null for any other frame, and otherwise exactly what the general path would return.
 */
import { readId } from "./call-fields.js";
import { CALL_FORMATS, type MessageFormat } from "./call-formats.js";
import { FRAME_MESSAGES_MAX } from "./fields.js";
import type { Outgoing } from "./general-path.js";
import { type Direction, ENVELOPE_LENGTH, LAYOUTS, layoutKey, NUMBER_MAX } from "./layouts.js";
import type { Frame, Message } from "./messages.js";
import { Reader, UNREADABLE } from "./reader.js";
import { REPORT_FORMATS } from "./report-formats.js";
import { Writer } from "./writer.js";

interface CallLayout {
  readonly type: number;
  readonly number: number;
  readonly direction: Direction;
  /** Elements of a message without its optional fields. */
  readonly lengthMin: number;
  /** Elements of a message with all its fields. */
  readonly lengthMax: number;
  readonly format: MessageFormat<Message>;
}

const BY_KIND = new Map<string, CallLayout>();
const BY_NUMBERS = new Map<number, CallLayout>();
for (const [kind, format] of Object.entries<MessageFormat<Message>>({ ...CALL_FORMATS, ...REPORT_FORMATS })) {
  const { type, number, direction, fields } = LAYOUTS[kind as Message["kind"]];
  const lengthMin = ENVELOPE_LENGTH + fields.filter(([, , optional]) => !optional).length;
  const layout = { type, number, direction, lengthMin, lengthMax: ENVELOPE_LENGTH + fields.length, format };
  BY_KIND.set(kind, layout);
  BY_NUMBERS.set(layoutKey(type, number), layout);
}

/** The largest usual frames take a quarter of a slab. */
const writer = new Writer(262_144);
const reader = new Reader();

/** Returns null if the frame has a message of a kind that has no format. */
export function writeCallFrame(frame: Outgoing): Uint8Array | null {
  const { messages, writtenAtMs } = frame;
  if (!messages.every(({ kind }) => BY_KIND.has(kind))) return null;
  // An earlier frame may have been given up half-way.
  writer.discard();
  writer.list(writtenAtMs === undefined ? 6 : 7);
  writer.int(frame.version);
  writer.text(frame.session);
  writer.int(frame.ack);
  writer.int(frame.broadcastAck);
  writer.int(frame.credit);
  writer.list(messages.length);
  for (const message of messages) writeMessage(message);
  if (writtenAtMs !== undefined) writer.int(frame.stamp?.() ?? writtenAtMs);
  return writer.take();
}

function writeMessage(message: Message): void {
  const { type, number, lengthMin, format } = BY_KIND.get(message.kind) as CallLayout;
  const optionals = format.optionals(message);
  writer.list(lengthMin + optionals);
  writer.int(type);
  writer.int(number);
  writer.int(message.seq);
  format.write(writer, message, optionals);
}

/** Returns null if the frame has other messages, has elements of a later version, or is malformed. */
export function readCallFrame(bytes: Uint8Array, direction: Direction): Frame | null {
  reader.open(bytes);
  try {
    return readFrame(direction);
  } catch (error) {
    if (error !== UNREADABLE) throw error;
    return null;
  } finally {
    reader.close();
  }
}

function readFrame(direction: Direction): Frame | null {
  const length = reader.list();
  if (length !== 6 && length !== 7) return null;
  const version = reader.uint();
  if (version < 1) return null;
  const session = readId(reader);
  const ack = reader.uint();
  const broadcastAck = reader.uint();
  const credit = reader.uint();
  const messages = readMessages(direction);
  if (messages === null) return null;
  const writtenAtMs = length === 7 ? reader.uint() : undefined;
  return reader.isAtEnd ? { version, session, ack, broadcastAck, credit, messages, writtenAtMs } : null;
}

function readMessages(direction: Direction): Message[] | null {
  const count = reader.list();
  if (count > FRAME_MESSAGES_MAX) return null;
  // oxlint-disable-next-line unicorn/no-new-array -- an array that grows begins with capacity for seventeen
  const messages = new Array<Message>(count);
  for (let i = 0; i < count; i++) {
    const message = readMessage(direction);
    if (message === null) return null;
    messages[i] = message;
  }
  return messages;
}

function readMessage(direction: Direction): Message | null {
  const length = reader.list();
  const type = reader.uint();
  const number = reader.uint();
  if (number > NUMBER_MAX) return null;
  const layout = BY_NUMBERS.get(layoutKey(type, number));
  if (layout?.direction !== direction || length < layout.lengthMin || length > layout.lengthMax) return null;
  return layout.format.read(reader, reader.int(), length - layout.lengthMin);
}
