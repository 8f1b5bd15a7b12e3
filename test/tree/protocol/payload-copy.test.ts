/** Nobody can tell whether a payload was copied or written and read. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { PayloadCopy } from "../../../src/tree/protocol/payloads/payload-copy.js";
import {
  decodePayload,
  encodePayload,
  type Payload,
  payloadBytes,
  toPayload,
} from "../../../src/tree/protocol/payloads/payload.js";

const ROOM_BYTES = 16_384;

function fate(send: () => Payload): unknown {
  try {
    const payload = send();
    const bytes = payloadBytes(payload);
    return { value: decodePayload(payload, "result"), bytes: [...bytes], fits: bytes.length <= payload.length };
  } catch (error) {
    return String(error);
  }
}

it("has the value, the bytes or the error that encoding has, however much room there is", () => {
  const key = fc.oneof(fc.string(), fc.constantFrom("__proto__", "toString", "0", "\ud800", "ü"));
  const odd = fc.anything({ key, withBigInt: true, withDate: true, withMap: true, withNullPrototype: true });
  const edges = fc.constantFrom<unknown>([-0], ["\ud800"], [2 ** 53], [undefined], { a: undefined }, { [Symbol()]: 1 });
  const same = (value: unknown, roomBytes: number): void => {
    expect(fate(() => toPayload(value, "result", roomBytes))).toEqual(fate(() => encodePayload(value, "result")));
  };
  fc.assert(fc.property(fc.oneof(fc.jsonValue(), odd, edges), fc.nat(2_000), same), { numRuns: 1_000 });
});

it("shares nothing with its sender, nor between its readers", () => {
  const sent = { list: [{ count: 1 }] };
  const payload = toPayload(sent, "input", ROOM_BYTES);
  expect(payload).toBeInstanceOf(PayloadCopy);
  for (const { list } of [sent, decodePayload(payload, "input") as typeof sent]) for (const item of list) item.count++;
  expect(decodePayload(payload, "input")).toEqual({ list: [{ count: 1 }] });
});

it("reads a getter once, also where what follows it has to be encoded", () => {
  let reads = 0;
  const sent = {
    get count() {
      return ++reads;
    },
    at: new Date(0),
  };
  expect(decodePayload(toPayload(sent, "input", ROOM_BYTES), "input")).toEqual({ count: 1, at: new Date(0) });
});

it("refuses what refers to itself", () => {
  const circle: unknown[] = [];
  circle.push(circle, circle, circle);
  expect(() => toPayload(circle, "input", ROOM_BYTES)).toThrow(/refers to itself/);
});

it("keeps no large text alive that a result was cut from", () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  collect();
  const before = process.memoryUsage().heapUsed;
  const kept = Array.from({ length: 200 }, (_, count) =>
    toPayload([String(count).padEnd(500_000, "x").slice(0, 20)], "result", ROOM_BYTES),
  );
  collect();
  expect((process.memoryUsage().heapUsed - before) / kept.length).toBeLessThan(100_000);
});
