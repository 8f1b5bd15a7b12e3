/** The data of a crash report: what is encoded comes back exactly, or leaves a trace. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { disclose, payload } from "../../../src/operations/observe/payloads.js";
import { DataDecoder } from "../../../src/statechart/crash/replay/data-decoder.js";
import { MARKER } from "../../../src/statechart/crash/crash-report.js";
import { DataEncoder } from "../../../src/statechart/crash/data-encoder.js";
import type { Fields } from "./crashed.js";

function roundTrip(value: unknown, { lengthMax = 60_000, edit = (json: unknown): unknown => json } = {}) {
  const text = JSON.stringify(new DataEncoder(lengthMax).encode("context", value));
  const gaps: string[] = [];
  const copy = new DataDecoder((place) => gaps.push(place)).decode("context", edit(JSON.parse(text))) as Fields;
  return { text, gaps, copy };
}

const key = fc.oneof(fc.string({ maxLength: 4 }), fc.constantFrom("__proto__", "constructor", "a.b", "0", MARKER));
const leaf = fc.oneof(
  fc.string({ unit: "binary", maxLength: 8 }),
  fc.constantFrom(undefined, null, true, -0, "***", "**a****", "[hidden]", "\ud800", /a+/giu, new URL("http://a/b?c")),
  fc.double(),
  fc.bigInt(),
  fc.date(),
  fc.uint8Array(),
  fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  fc.string({ maxLength: 4 }).map((message) => new TypeError(message)),
);
const { data } = fc.letrec((tie) => ({
  data: fc.oneof(
    { maxDepth: 4 },
    leaf,
    fc.array(tie("data"), { maxLength: 4 }),
    fc.array(tie("data"), { maxLength: 4 }).map((items) => new Set(items)),
    fc.array(fc.tuple(fc.oneof(key, tie("data")), tie("data")), { maxLength: 4 }).map((entries) => new Map(entries)),
    fc.dictionary(key, tie("data"), { maxKeys: 4 }),
    tie("data").map((shared) => [shared, { again: shared }]),
  ),
}));

/** Tells apart all that a machine could: types, prototypes, order and identity. */
function shapeOf(value: Fields, seen: unknown[] = []): unknown {
  if (Object(value) !== value) return [typeof value, Object.is(value, -0) ? "-0" : String(value)];
  if (seen.includes(value)) return ["same", seen.indexOf(value)];
  seen.push(value);
  const type = Object.getPrototypeOf(value)?.constructor.name;
  if (["Date", "RegExp", "URL", "TypeError"].includes(type)) return [type, String(value), Number(value)];
  const parts = type === "Set" || type === "Map" ? [...value.entries()] : Object.entries(value);
  return [type, parts.map((pair) => pair.map((part: unknown) => shapeOf(part, seen)))];
}

describe("encoding and decoding", () => {
  it("restores data exactly, unless it reports a gap", () => {
    let exact = 0;
    const property = fc.property(data, data, (one, other) => {
      const { copy, gaps } = roundTrip({ one, other });
      fc.pre(gaps.length === 0);
      exact++;
      expect(shapeOf(copy)).toEqual(shapeOf({ one, other }));
    });
    fc.assert(property, { numRuns: 500, maxSkipsPerRun: 0.05 });
    expect(exact).toBe(500);
  });

  it("keeps to a small limit, and loses nothing without a trace", () => {
    const property = fc.property(data, data, fc.integer({ min: 100, max: 600 }), (one, other, lengthMax) => {
      const { text, copy, gaps } = roundTrip({ one, other }, { lengthMax });
      expect(text.length).toBeLessThan(lengthMax + 100);
      const shape = shapeOf(copy);
      expect(gaps.length > 0 ? null : shape).toEqual(gaps.length > 0 ? null : shapeOf({ one, other }));
    });
    fc.assert(property, { numRuns: 500 });
  });

  it("rejects a damaged marker with its place, or decodes it", () => {
    const type = fc.constantFrom(
      ..."undefined number bigint Date URL Buffer RegExp text Set Map bare Error same missing x".split(" "),
    );
    const property = fc.property(type, fc.array(fc.jsonValue({ maxDepth: 2 }), { maxLength: 2 }), (name, rest) => {
      try {
        new DataDecoder(() => {}).decode("context", { [MARKER]: [name, ...rest] });
        return true;
      } catch (error) {
        return /marker at context.* is damaged/.test(String(error));
      }
    });
    expect(fc.check(property, { numRuns: 1_000 })).toMatchObject({ failed: false });
  });

  it("restores cycles", () => {
    const cart: Fields = { lines: new Set(), byName: new Map() };
    cart.lines.add({ cart });
    cart.byName.set("self", cart.byName);
    const { copy, gaps } = roundTrip(cart);
    expect([gaps, shapeOf(copy)]).toEqual([[], shapeOf(cart)]);
  });
});

describe("what does not fit or cannot be read", () => {
  const deep = Array.from({ length: 100_000 }).reduce((inner) => ({ inner }), {});
  const throwing = {
    get value(): never {
      throw new Error("closed");
    },
  };

  it.each([[deep], [Array.from({ length: 1_000_000 }, () => 1)], [throwing], [new WeakMap()]])(
    "is missing, and its neighbours stay (%#)",
    (large) => {
      const { copy, gaps } = roundTrip({ before: 1, large, after: 2 });
      expect([copy.before, copy.after, gaps]).toEqual([1, 2, []]);
      expect([copy.large.length, gaps]).toEqual([undefined, ["context.large"]]);
    },
  );

  it("of an error is all but its name, message and code", () => {
    const error = Object.assign(new Error("denied"), { code: 401, request: { body: "card 4111" } });
    const { text, copy, gaps } = roundTrip({ error });
    expect(text).not.toContain("4111");
    expect([String(copy.error), copy.error.code, gaps]).toEqual(["Error: denied", 401, []]);
    expect([copy.error.request, gaps]).toEqual([undefined, ["context.error"]]);
  });
});

describe("hidden values", () => {
  const url = "postgres://shop:Zq81@db/shop";

  it.each([
    { password: "Zq81" },
    { credentials: { id: "Zq81" } },
    { all: new Map([["token", "Zq81"]]) },
    { all: new Map([[url, 1]]) },
    { all: new Set([url]) },
    { all: { [url]: 1 } },
    { where: new URL(url) },
    { error: new Error(url) },
  ])("are not in the JSON, and are gaps (%#)", (context) => {
    const { text, gaps } = roundTrip(context);
    expect(text).not.toContain("Zq81");
    expect(gaps).toHaveLength(1);
  });

  it("of the option hide are gaps, also within a map", () => {
    const edit = (json: unknown) => (disclose(payload(json), { hide: ["iban", "value"] }) as Fields).value;
    const { copy, gaps } = roundTrip({ iban: 7, byName: new Map([["iban", 7]]), at: new Date(5) }, { edit });
    expect([copy.at, gaps]).toEqual([new Date(5), ["context.iban", "context.byName.0.iban"]]);
  });
});
