/** The seal on the packets of `postgresTransport`. */
import { expect, it, vi } from "vitest";
import { type Message, newSenderId, PacketReader, PacketWriter } from "../../../src/tree/transport/postgres/packets.js";
import { TreeKeys } from "../../../src/tree/transport/postgres/tree-keys.js";

const SECRET = "a secret for these tests";
const KEYS = new TreeKeys(SECRET, "ft", "shop");

const messagesOf = (text: string): Message[] => [{ subject: "a", payload: Buffer.from(text) }];
const dataOf = (piece = ""): Buffer => Buffer.from(piece.split(" ")[4] ?? "", "base64");

function read(reader: PacketReader, pieces: readonly string[], channel = "one"): string[] {
  const messages = pieces.flatMap((piece) => reader.read(channel, piece)?.messages ?? []);
  return messages.map(({ payload }) => Buffer.from(payload).toString());
}

it.each([0, 10, 5_900, 1_048_576])("hides and carries %i bytes in pieces that PostgreSQL takes", (bytes) => {
  const text = "x".repeat(bytes);
  const pieces = new PacketWriter(KEYS, newSenderId()).write("one", messagesOf(text));
  expect(pieces.filter((piece) => piece.length >= 7_980 || dataOf(piece).includes("xxxxxxxx"))).toEqual([]);
  expect(read(new PacketReader(KEYS), pieces)).toEqual([text]);
});

it("encrypts equal messages differently, also in processes whose Math.random has one seed", () => {
  using _ = vi.spyOn(Math, "random").mockReturnValue(0.5);
  const writers = [1, 2].map(() => new PacketWriter(KEYS, newSenderId()));
  const pieces = [...writers, ...writers].flatMap((writer) => writer.write("one", messagesOf("same")));
  expect(new Set(pieces.map((piece) => dataOf(piece).toString("hex", 0, 8))).size).toBe(4);
});

it("ignores a packet with any changed character, and still takes the real one", () => {
  const [piece = ""] = new PacketWriter(KEYS, "peer").write("one", messagesOf("real!!!"));
  const reader = new PacketReader(KEYS);
  const changed = Array.from(piece, (was, at) => piece.slice(0, at) + (was === "7" ? "8" : "7") + piece.slice(at + 1));
  expect(read(reader, changed)).toEqual([]);
  expect(reader.hasRead("peer")).toBe(false);
  expect(read(reader, [piece])).toEqual(["real!!!"]);
});

it.each([
  ["secret", new TreeKeys(`${SECRET}!`, "ft", "shop"), "one"],
  ["tree", new TreeKeys(SECRET, "ft", "other"), "one"],
  ["namespace", new TreeKeys(SECRET, "other", "shop"), "one"],
  ["channel", KEYS, "other"],
])("ignores a packet for another %s", (_what, keys, channel) => {
  expect(read(new PacketReader(KEYS), new PacketWriter(keys, "peer").write(channel, messagesOf("x")))).toEqual([]);
});

it("ignores a repeated or an earlier packet, and takes a later one after a gap", () => {
  const [writer, reader] = [new PacketWriter(KEYS, "peer"), new PacketReader(KEYS)];
  const long = "x".repeat(20_000);
  const [first = [], second = [], , fourth = []] = ["1", long, "3", "4"].map((text) =>
    writer.write("one", messagesOf(text)),
  );
  expect(read(reader, [...second, ...second, ...first, ...second.slice(1), ...fourth, ...fourth])).toEqual([long, "4"]);
});

it("changes the key before the nonces start again", () => {
  using keyOf = vi.spyOn(KEYS, "keyOf");
  const [writer, reader] = [new PacketWriter(KEYS, "peer", 2 ** 20 - 1), new PacketReader(KEYS)];
  const pieces = ["last", "first", "second"].flatMap((text) => writer.write("one", messagesOf(text)));
  expect(keyOf.mock.calls.map(([, generation]) => generation)).toEqual([0, 1]);
  expect(KEYS.keyOf("peer", 0)).not.toEqual(KEYS.keyOf("peer", 1));
  expect(read(reader, pieces)).toEqual(["last", "first", "second"]);
});

it("remembers a sender that keeps sending while more than 10,000 others come and go", () => {
  const [writer, reader] = [new PacketWriter(KEYS, "steady"), new PacketReader(KEYS)];
  for (let count = 0; count <= 10_000; count++) {
    if (count % 5_000 === 0) read(reader, writer.write("one", []));
    read(reader, new PacketWriter(KEYS, `brief${count}`).write("one", []));
  }
  expect(["steady", "brief0", "brief10000"].map((sender) => reader.hasRead(sender))).toEqual([true, false, true]);
});
