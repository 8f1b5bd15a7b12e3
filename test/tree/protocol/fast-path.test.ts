/** The codec's fast path writes and reads exactly what its general path does. */
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { readCallFrame, writeCallFrame } from "../../../src/tree/protocol/fast-path.js";
import { packFrame, unpackFrame } from "../../../src/tree/protocol/general-path.js";
import { LAYOUTS } from "../../../src/tree/protocol/layouts.js";
import type { StatusRequest } from "../../../src/tree/protocol/messages.js";
import { toPayload } from "../../../src/tree/protocol/payload.js";
import { anyCallFrame, DIRECTIONS, frameOf, KINDS, messageOf } from "./arbitraries.js";

const hex = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString("hex");

describe.each(DIRECTIONS)("a frame of calls and answers going %s", (direction) => {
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

it("the fast path takes calls and their answers, and no other kind", () => {
  const calls = ["command.run", "command.reply", "status.request", "status.call", "error.command", "complete.command"];
  const messages = KINDS.flatMap((kind) => fc.sample(messageOf(kind), 1));
  const written = messages.filter((message) => writeCallFrame(frameOf(message)));
  const read = messages.filter((message) =>
    readCallFrame(packFrame(frameOf(message)), LAYOUTS[message.kind].direction),
  );
  expect(written.map(({ kind }) => kind)).toEqual(calls);
  expect(read).toEqual(written);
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
