/** The codec's fast path writes and reads exactly what its general path does. */
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Decoded } from "../../../src/tree/protocol/codec.js";
import { readCallFrame, writeCallFrame } from "../../../src/tree/protocol/fast-path.js";
import { META_ENTRIES_MAX, TEXT_LENGTH_MAX } from "../../../src/tree/protocol/fields.js";
import { packFrame, unpackFrame } from "../../../src/tree/protocol/general-path.js";
import { LAYOUTS } from "../../../src/tree/protocol/layouts.js";
import type { Message, StatusReport, StatusRequest } from "../../../src/tree/protocol/messages.js";
import { packr } from "../../../src/tree/protocol/msgpack.js";
import { toPayload } from "../../../src/tree/protocol/payloads/payload.js";
import { anyCallFrame, DIRECTIONS, FIELDS, frameOf, KINDS, messageOf, MISSING } from "./arbitraries.js";
import { decodeByBothPaths } from "./bytes.js";

const hex = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString("hex");

describe.each(DIRECTIONS)("a frame of calls, answers and reports going %s", (direction) => {
  const frames = fc
    .tuple(anyCallFrame(direction, 3), fc.option(fc.maxSafeNat(), { nil: undefined }))
    .map(([frame, writtenAtMs]) => ({ ...frame, writtenAtMs }));

  it("is written and read alike by both paths", () => {
    fc.assert(
      fc.property(frames, (frame) => {
        const bytes = packFrame(frame);
        expect(hex(writeCallFrame(frame))).toBe(hex(bytes));
        expect({ kind: "frame", frame: readCallFrame(bytes, direction) }).toStrictEqual(unpackFrame(bytes, direction));
      }),
      { numRuns: 300 },
    );
  });

  it("is read alike by both paths if the fast path accepts it with a changed byte", () => {
    fc.assert(
      fc.property(frames, fc.nat(), fc.nat(255), (original, place, byte) => {
        const bytes = packFrame(original);
        bytes[place % bytes.length] = byte;
        const frame = readCallFrame(bytes, direction);
        fc.pre(frame !== null);
        expect({ kind: "frame", frame }).toStrictEqual(unpackFrame(bytes, direction));
      }),
      { numRuns: 300 },
    );
  });
});

const CALLS = ["command.run", "command.reply", "status.request", "status.call", "error.command", "complete.command"];
const POSTS = ["command.event", "status.event"];
const REPORTS = ["ack.frame", "ack.alive", "heartbeat.ack", "status.report", "status.data"];
const FAST_KINDS = KINDS.filter((kind) => [...CALLS, ...POSTS, ...REPORTS].includes(kind));

it("the fast path takes calls, their answers, posts and reports, and no other kind", () => {
  const messages = KINDS.flatMap((kind) => fc.sample(messageOf(kind), 1));
  const written = messages.filter((message) => writeCallFrame(frameOf(message)));
  const read = messages.filter((message) =>
    readCallFrame(packFrame(frameOf(message)), LAYOUTS[message.kind].direction),
  );
  expect(written.map(({ kind }) => kind)).toEqual(FAST_KINDS);
  expect(read).toEqual(written);
});

function throughFastPath(message: Message): object {
  const bytes = writeCallFrame(frameOf(message));
  const frame = bytes && readCallFrame(bytes, LAYOUTS[message.kind].direction);
  return { bytes: hex(bytes), decoded: { kind: "frame", frame } };
}

function throughGeneralPath(message: Message): object {
  const bytes = packFrame(frameOf(message));
  return { bytes: hex(bytes), decoded: unpackFrame(bytes, LAYOUTS[message.kind].direction) };
}

// Random messages seldom end at an early optional field.
describe.each(FAST_KINDS)("both paths write and read %s alike", (kind) => {
  const optionals = LAYOUTS[kind].fields.filter(([, , optional]) => optional);
  const empty = Object.fromEntries(optionals.map(([name, type]) => [name, MISSING[type]]));
  const alone = optionals.map(([name, type]) => [`only ${name}`, fc.record({ [name]: FIELDS[type] })] as const);

  it.each<readonly [string, fc.Arbitrary<object>]>([["none", fc.constant({})], ...alone])(
    "with %s of its optional fields",
    (_, anyFields) => {
      fc.assert(
        fc.property(messageOf(kind), anyFields, (original, fields) => {
          const message = { ...original, ...empty, ...fields };
          expect(throughFastPath(message)).toStrictEqual(throughGeneralPath(message));
        }),
        { numRuns: 20 },
      );
    },
  );
});

const REPORT: StatusReport = {
  kind: "status.report",
  seq: 0,
  nextInMs: 2_000,
  localHealth: 0,
  state: 2,
  reasons: 0,
  running: 0,
  queued: 0,
  nodes: 1,
  available: 1,
  syncVersion: 0,
  progress: 0,
  children: 0,
  profile: 0,
};

it.each<[string, Partial<StatusReport>]>([
  ["omitted fields", {}],
  ["omitted fields before its last one", { machineRestarts: 1 }],
  ["a duration with a fraction", { stalledMs: 127.5 }],
  ["a duration below 1", { stalledMs: 0.5 }],
  ["a text that is too long, and is cut within a character", { trouble: `a${"😀".repeat(3_000)}` }],
])("both paths write and read a report with %s alike", (_, fields) => {
  const report = { ...REPORT, ...fields };
  expect(throughFastPath(report)).toStrictEqual(throughGeneralPath(report));
});

describe("a report from another program", () => {
  const { type, number, fields } = LAYOUTS["status.report"];
  const emptyValues = fields.map(([, fieldType]) => MISSING[fieldType]);
  const placeOf = (wanted: string): number => fields.findIndex(([name]) => name === wanted);
  const withField = (name: string, value: unknown): unknown[] => emptyValues.with(placeOf(name), value);

  it.each<[string, Decoded["kind"], readonly unknown[]]>([
    ["a further field", "frame", [...emptyValues, "later"]],
    ["the longest text", "frame", withField("trouble", "漢".repeat(TEXT_LENGTH_MAX))],
    ["a longer text", "malformed", withField("trouble", "x".repeat(TEXT_LENGTH_MAX + 1))],
    ["a negative number", "malformed", withField("running", -1)],
    ["a fraction", "malformed", withField("nextInMs", 1.5)],
    ["nil for an optional field", "malformed", withField("stalledMs", null)],
    ["a required field missing", "malformed", emptyValues.slice(0, placeOf("progress"))],
  ])("with %s is decoded as: %s", (_, expected, values) => {
    const bytes = new Uint8Array(packr.pack([1, "s", 0, 0, 0, [[type, number, 0, ...values]]]));
    expect(decodeByBothPaths(bytes, "up").kind).toBe(expected);
  });
});

const REQUEST: StatusRequest = {
  kind: "status.request",
  seq: 1,
  requestId: "r",
  name: "work",
  input: Uint8Array.of(1),
  deadlineMs: 100,
  meta: null,
  origin: null,
  urgent: false,
};

it.each<[string, Partial<StatusRequest>]>([
  ["a duration with a fraction", { deadlineMs: 512.75 }],
  ["an id that is cut within a character", { requestId: "a😀".slice(0, 2) }],
  ["a payload that was copied and not encoded", { input: toPayload({ a: [1] }, "input", 1_000) }],
  ["bytes of another realm", { input: runInNewContext("Uint8Array.of(1, 2)") as Uint8Array }],
  ["a Buffer", { input: Buffer.of(1, 2) }],
])("both paths write %s alike", (_, fields) => {
  const frame = frameOf({ ...REQUEST, ...fields });
  expect(hex(packFrame(frame))).toBe(hex(writeCallFrame(frame)));
});

describe("the headers of a call", () => {
  const withCount = (count: number): object =>
    Object.fromEntries(Array.from({ length: count }, (_, n) => [`h${n}`, ""]));

  it.each<[string, object]>([
    ["none", {}],
    ["the most", withCount(META_ENTRIES_MAX)],
    ["numbers as names", { b: "1", 7: "2", a: "3" }],
    ["the names of an object's methods", { constructor: "1", toString: "2", toJSON: "3" }],
    ["long and foreign strings", { ["ü".repeat(40)]: "😀".repeat(20_000), plain: "x".repeat(300) }],
  ])("with %s are written and read alike by both paths", (_, meta) => {
    const request = { ...REQUEST, meta } as StatusRequest;
    expect(throughFastPath(request)).toStrictEqual(throughGeneralPath(request));
  });

  it.each<[string, object]>([
    ["too many", withCount(META_ENTRIES_MAX + 1)],
    ["a number as a value", { a: 1 }],
    ["a number as a name", new Map([[1, "a"]])],
    ["the name __proto__", new Map([["__proto__", "a"]])],
  ])("with %s are malformed", (_, meta) => {
    const { type, number } = LAYOUTS["status.request"];
    const decode = (headers: object): Decoded => {
      const message = [type, number, 1, "r", "work", Uint8Array.of(1), 100, headers];
      return decodeByBothPaths(new Uint8Array(packr.pack([1, "s", 0, 0, 0, [message]])), "up");
    };
    expect([decode({ a: "b" }).kind, decode(meta).kind]).toEqual(["frame", "malformed"]);
  });
});

describe("the general path", () => {
  it("returns plain bytes from a Buffer, and adds no property to the Buffer", () => {
    const bytes = Buffer.from(packFrame(frameOf(REQUEST)));
    const frame = { ...frameOf(REQUEST), writtenAtMs: undefined };
    expect(unpackFrame(bytes, "up")).toStrictEqual({ kind: "frame", frame });
    expect(Object.keys(bytes)).toHaveLength(bytes.length);
  });

  it("releases the buffer that a large frame needed", () => {
    const large = packFrame(frameOf({ ...REQUEST, input: new Uint8Array(1_000_000) }));
    expect(packFrame(frameOf(REQUEST)).buffer.byteLength).toBeLessThan(large.length);
  });
});
