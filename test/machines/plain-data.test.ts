/** Plain data as machines compare and measure it. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { bytesOfData, bytesOfText, isSameData, textOfData } from "../../machines/state/plain-data.js";

const data = fc.oneof(
  fc.jsonValue({ maxDepth: 3 }),
  fc.uint8Array({ maxLength: 3 }),
  fc.constantFrom<unknown>(
    { a: 1, b: undefined },
    [1, [2]],
    [1, 2],
    { 0: 1 },
    [1],
    new Uint8Array([1]),
    new Date(1),
    1,
    1n,
  ),
);

it("two values are the same exactly when they have the same text", () => {
  fc.assert(
    fc.property(data, data, (one, other) => {
      expect(isSameData(one, structuredClone(one))).toBe(true);
      expect(isSameData(one, other)).toBe(textOfData(one) === textOfData(other));
    }),
    { numRuns: 2_000 },
  );
});

it("knows what text takes in UTF-8", () => {
  fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom("a", "ä", "€", "😀") }), (text) => {
      expect(bytesOfText(text)).toBe(new TextEncoder().encode(text).length);
    }),
  );
});

it("measures all parts of a value", () => {
  const value = { ä: "€", list: [1, true, null], bytes: new Uint8Array(5), at: new Date(0), none: undefined };
  expect(bytesOfData(value)).toBe(1 + (3 + 4) + (5 + 12) + (6 + 6) + (3 + 9));
});
