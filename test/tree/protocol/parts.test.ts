import { expect, test } from "vitest";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { Message, Part } from "../../../src/tree/protocol/messages.js";
import { MESSAGE_PARTS_MAX, PART_CHUNK_BYTES, PartJoiner, split, wholeOf } from "../../../src/tree/protocol/parts.js";
import { plain } from "./arbitraries.js";

const document = Uint8Array.from({ length: PART_CHUNK_BYTES + 5 }, (_, place) => place % 251);
const message: Message = { kind: "sync.full", seq: 0, version: 7, document, unchangedSince: 0 };
const [first, second, last] = split(message, 3, new SimulatedClock()) as [Part, Part, Part];
const endless = Array.from({ length: MESSAGE_PARTS_MAX }, (_, place) => ({
  ...first,
  offset: place * PART_CHUNK_BYTES,
}));

test.each<[string, Part[]]>([
  ["no beginning", [second, last]],
  ["a gap", [first, last]],
  ["no end", [first, second]],
  ["a garbled head", [first, second, { ...last, head: Uint8Array.of(0xc1) }]],
  ["a head of the other direction", [first, second, { ...last, kind: "status.part" }]],
  ["an oversized chunk", [{ ...first, chunk: document }, last]],
  ["too many parts", [...endless, { ...last, offset: MESSAGE_PARTS_MAX * PART_CHUNK_BYTES }]],
])("a message with %s is dropped, and the next one is joined", (_, parts) => {
  const joiner = new PartJoiner();
  expect(parts.some((part) => joiner.add(part) !== null)).toBe(false);
  expect([first, second, last].map((part) => joiner.add(part))).toEqual([null, null, message]);
});

test.each(["command.event", "status.event"] as const)("a large %s is joined from its parts", (kind) => {
  const way = { path: "shop.orders", from: "shop.stock", isForPool: false, isReturned: false, minSyncVersion: 0 };
  const events = { count: 1, input: document, senders: Uint8Array.of(0x91, 0xc0), restarts: 2, meta: { a: "b" } };
  const post: Message = { kind, seq: 0, number: 9, waitMs: 1_000, ...way, ...events };
  const joiner = new PartJoiner();
  const parts = split(post, 3, new SimulatedClock()) as Part[];
  expect(plain(parts.map((part) => joiner.add(part)))).toEqual([null, null, post]);
});

test("a message stays whole if it needs too many parts", () => {
  expect(split(message, 2, new SimulatedClock())).toEqual([message]);
});

test("the last part stands for the message among the unacknowledged ones", () => {
  expect(wholeOf(last)).toBe(message);
});
