/** In a bundle, msgpackr lacks its native part, and then drops the byte order mark at the start of a long text. */
import { afterAll, expect, it, vi } from "vitest";

vi.stubEnv("MSGPACKR_NATIVE_ACCELERATION_DISABLED", "true");
afterAll(() => vi.unstubAllEnvs());

const { isNativeAccelerationEnabled, pack } = await import("msgpackr");
const { decodeEndNotice, encodeEndNotice } = await import("../../../src/tree/protocol/end-notice.js");
const { unpackChecked } = await import("../../../src/tree/protocol/msgpack.js");
const { decodePayload, encodePayload } = await import("../../../src/tree/protocol/payloads/payload.js");

const CSV = `\uFEFFname;city\n${"Müller;Köln\n".repeat(20)}`;

it("runs without the native part", () => {
  expect(isNativeAccelerationEnabled).toBe(false);
});

it("keeps a payload's text beside a date and a bigint", () => {
  const value = { csv: CSV, [CSV]: [new Date(5), 2n ** 60n, Buffer.from("a")] };
  expect(decodePayload(encodePayload(value, "input"), "input")).toEqual(value);
});

it("keeps the text of a payload whose keys are numbers", () => {
  const bytes = pack(new Map<unknown, unknown>([[1, [CSV, new Date(5), Buffer.from("a")]]]));
  expect(decodePayload(bytes, "input")).toEqual({ 1: [CSV, new Date(5), Uint8Array.of(97)] });
});

it("keeps the texts of a frame", () => {
  const frame = [5, CSV, 2 ** 40, null, new Map([["baggage", CSV]]), Uint8Array.of(1)];
  expect(unpackChecked(pack(frame))).toEqual(frame);
});

it("keeps the reason of an end", () => {
  const sessions = { session: "s", broadcastSession: "" };
  const notice = { epoch: [1], kind: "failed", reason: CSV, speaker: "node", ageMs: 0, ...sessions } as const;
  expect(decodeEndNotice(encodeEndNotice(notice))).toEqual(notice);
});
