/**
 * Turns messages into the payloads of `NOTIFY`, and back. A payload is text of less than 8,000 bytes.
 *
 * A packet is a run of messages for one channel. Each message is its subject's length (2 bytes), its payload's length
 * (4 bytes), the subject and the payload. The packet is written in base64 and cut into pieces of the form
 * `1 SENDER NUMBER REMAINING DATA`. `NUMBER` keeps PostgreSQL from merging equal pieces, and `REMAINING` is 0 in the last.
 */

export interface Message {
  readonly subject: string;
  readonly payload: Uint8Array;
}

export interface Packet {
  readonly sender: string;
  readonly messages: readonly Message[];
}

const FORMAT = "1";
const HEADER_BYTES = 6;
const PIECE_LENGTH = 7_900;
const PIECE = new RegExp(String.raw`^${FORMAT} ([a-z\d]{1,16}) (\d{1,15}) (\d{1,4}) `);

export class PacketWriter {
  readonly #sender: string;
  #pieces = 0;

  constructor(sender: string) {
    this.#sender = sender;
  }

  /** The pieces of one packet. They must be sent in one transaction. */
  write(messages: readonly Message[]): string[] {
    const text = Buffer.concat(messages.flatMap(encode)).toString("base64");
    const count = Math.ceil(text.length / PIECE_LENGTH);
    return Array.from({ length: count }, (_, at) => {
      const data = text.slice(at * PIECE_LENGTH, (at + 1) * PIECE_LENGTH);
      return `${FORMAT} ${this.#sender} ${this.#pieces++} ${count - at - 1} ${data}`;
    });
  }
}

/** PostgreSQL delivers the notifications of one transaction together, so at most one packet is incomplete. */
export class PacketReader {
  #expected = "";
  #data: string[] = [];

  /** Returns the packet that this piece completes. Whatever is not a piece of this format is ignored. */
  read(piece: string): Packet | null {
    const [header, sender = "", number, remaining] = PIECE.exec(piece) ?? [];
    if (header === undefined) return null;
    if (header !== this.#expected) this.#data = [];
    this.#data.push(piece.slice(header.length));
    this.#expected = `${FORMAT} ${sender} ${Number(number) + 1} ${Number(remaining) - 1} `;
    if (remaining !== "0") return null;
    const messages = decode(Buffer.from(this.#data.splice(0).join(""), "base64"));
    return messages === null ? null : { sender, messages };
  }
}

function encode({ subject, payload }: Message): Uint8Array[] {
  const head = Buffer.allocUnsafe(HEADER_BYTES + Buffer.byteLength(subject));
  head.writeUInt16BE(head.write(subject, HEADER_BYTES), 0);
  head.writeUInt32BE(payload.length, 2);
  return [head, payload];
}

function decode(bytes: Buffer): Message[] | null {
  const messages: Message[] = [];
  for (let at = 0; at < bytes.length;) {
    if (at + HEADER_BYTES > bytes.length) return null;
    const payloadAt = at + HEADER_BYTES + bytes.readUInt16BE(at);
    const end = payloadAt + bytes.readUInt32BE(at + 2);
    if (end > bytes.length) return null;
    const subject = bytes.toString("utf8", at + HEADER_BYTES, payloadAt);
    messages.push({ subject, payload: bytes.subarray(payloadAt, end) });
    at = end;
  }
  return messages;
}
