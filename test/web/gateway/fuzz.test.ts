/** Random input for the parsers of the gateway and its client. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { matchesState, type StateValue } from "xstate";
import { encode, revive } from "../../../src/web/browser/codec.js";
import { eventParser } from "../../../src/web/browser/event-parser.js";
import { loadedSnapshot } from "../../../src/web/browser/snapshot.js";
import { Rejection } from "../../../src/web/gateway/rejection.js";
import { parseSend, parseWatch } from "../../../src/web/gateway/requests.js";

const RUNS = { numRuns: Number(process.env["FUZZ_RUNS"] ?? 300) };

const text = fc.oneof(
  fc.string({ unit: "binary" }),
  fc.constantFrom("\n\n", "\r", "data: 1\n\n", "\ud800", "\ufeff", "$&"),
);
const key = fc.oneof(
  text,
  fc.constantFrom(
    "$",
    "$$",
    "$map",
    "$set",
    "$number",
    "$undefined",
    "$date",
    "$$date",
    "$bigint",
    "$bytes",
    "__proto__",
    "constructor",
    "prototype",
    "toJSON",
  ),
);
const objectOf = <Value>(keys: fc.Arbitrary<string>, values: fc.Arbitrary<Value>) =>
  fc.array(fc.tuple(keys, values), { maxLength: 3 }).map((entries) => Object.fromEntries(entries));
const treeOf = (leaf: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> =>
  fc.letrec((tie) => ({
    tree: fc.oneof({ maxDepth: 3 }, leaf, fc.array(tie("tree"), { maxLength: 3 }), objectOf(key, tie("tree"))),
  })).tree;
const scalar = fc.oneof(text, fc.integer(), fc.boolean(), fc.constant(null));
const json = treeOf(scalar);
const value = treeOf(fc.oneof(scalar, fc.date({ noInvalidDate: true }), fc.bigInt(), fc.uint8Array()));

it("decodes a stream to the values that were sent, wherever it is cut", () => {
  const property = fc.property(
    fc.array(value, { maxLength: 4 }),
    fc.integer({ min: 1, max: 40 }),
    fc.constantFrom("\n", "\r\n", "\r"),
    (values, step, end) => {
      const bytes = Buffer.from(values.map((each) => `:${end}${end}data: ${encode(each)}${end}${end}`).join(""));
      const parse = eventParser();
      const events: string[] = [];
      for (let at = 0; at < bytes.length; at += step) events.push(...parse(bytes.subarray(at, at + step)));
      expect(events.map((data) => revive(JSON.parse(data)))).toEqual(values);
    },
  );
  fc.assert(property, RUNS);
});

it.each([
  ["data\ndata: a\n\n", ["\na"]],
  ["event: ping\ndata: a\n\ndata: b\n\nevent:message\ndata:c\n\n", ["b", "c"]],
  ["\ufeffdata:  a:b\nid: 1\ndatas: c\n\n", [" a:b"]],
  ["event: ping\n\ndata: a\r\r", ["a"]],
])("reads the stream %j as the standard says", (stream, messages) => {
  expect(eventParser()(Buffer.from(stream))).toEqual(messages);
});

it("parses any request, or rejects it with a status below 500", () => {
  const or = (good: unknown): fc.Arbitrary<unknown> => fc.oneof({ arbitrary: fc.constant(good), weight: 5 }, json);
  const target = { kind: or("chat"), id: or("1"), create: or(true) };
  const send = fc.record({
    ...target,
    key: or("k"),
    view: or(true),
    event: fc.record({ type: or("note"), value: json }),
  });
  const actor = fc.record({
    ...target,
    seen: or([1, 2]),
    runs: fc.array(fc.tuple(or("run"), or(0)), { maxLength: 2 }),
  });
  const watch = fc.record({ once: or(true), actors: fc.array(fc.oneof(actor, json), { maxLength: 3 }) });
  const whole = fc.oneof(send, watch, json).map((body) => JSON.stringify(body));
  const damaged = fc
    .tuple(whole, fc.nat(200), text)
    .map(([body, at, piece]) => body.slice(0, at) + piece + body.slice(at + 1));
  let parsed = 0;
  const property = fc.property(fc.oneof(whole, damaged), (body) => {
    for (const parse of [() => parseSend(body, 200), () => parseWatch(body, 2)]) {
      let result: unknown;
      try {
        result = parse();
      } catch (thrown) {
        expect(thrown instanceof Rejection && thrown.status < 500).toBe(true);
        continue;
      }
      parsed++;
      expect(encode(result)).not.toContain('"__proto__":');
    }
  });
  fc.assert(property, RUNS);
  expect(parsed).toBeGreaterThan(0);
  expect(Object.keys(Object.prototype)).toEqual([]);
});

it("matches states as XState does", () => {
  const name = fc.constantFrom("a", "b", "a.b");
  const state = fc.letrec<{ state: StateValue }>((tie) => ({
    state: fc.oneof({ maxDepth: 2 }, fc.constantFrom("a", "b"), objectOf(name, tie("state"))),
  })).state;
  const property = fc.property(
    state,
    fc.oneof(state, fc.constantFrom("a.b", "a.b.a", String.raw`a\.b.a`)),
    (active, wanted) => {
      const view = {
        status: "active",
        value: active,
        tags: [],
        context: {},
        revision: 1,
        createdAtMs: 0,
        updatedAtMs: 0,
      } as const;
      expect(loadedSnapshot(view).matches(wanted)).toBe(matchesState(wanted, active));
    },
  );
  fc.assert(property, RUNS);
});
