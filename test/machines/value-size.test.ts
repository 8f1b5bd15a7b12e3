import * as fc from "fast-check";
import { expect, it } from "vitest";
import { exceedsBytes } from "../../machines/state/value-size.js";
import { encodePayload } from "../../src/tree/protocol/payloads/payload.js";

it("never rejects a value that fits", () => {
  const values = fc.jsonValue().filter((value) => !JSON.stringify(value).includes("__proto__"));
  const fits = (value: unknown): void => {
    expect(exceedsBytes(value, JSON.stringify(value).length)).toBe(false);
    expect(exceedsBytes(value, encodePayload(value, "value").length)).toBe(false);
  };
  fc.assert(fc.property(values, fits));
});

it("stops early in a value that shares one object 2^60 times", () => {
  let value: unknown = { id: 1 };
  for (let level = 0; level < 60; level += 1) value = [value, value];
  expect(exceedsBytes(value, 65_536)).toBe(true);
});

it("leaves a cycle to the encoder", () => {
  const cycle: unknown[] = [];
  cycle.push(cycle, cycle);
  expect(exceedsBytes(cycle, 65_536)).toBe(false);
});
