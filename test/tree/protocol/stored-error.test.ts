import { expect, it } from "vitest";
import { HandlerError } from "../../../src/index.js";
import { encodePayload } from "../../../src/tree/protocol/payloads/payload.js";
import { retryHintsOf, toStoredError, withDataInMessages } from "../../../src/statechart/stored-error.js";

it("keeps causes and the parts of an AggregateError", () => {
  const refused = Object.assign(new Error("refused"), { code: "ECONNREFUSED" });
  const stored = toStoredError(new TypeError("fetch failed", { cause: new AggregateError([refused, "late"], "all") }));
  expect(stored).toMatchObject({
    name: "TypeError",
    message: "fetch failed",
    stack: expect.stringContaining("stored-error.test.ts") as string,
    cause: { name: "AggregateError", errors: [{ message: "refused", code: "ECONNREFUSED" }, { message: "late" }] },
  });
});

it("keeps the fields of a plain object and the details of a HandlerError", () => {
  expect(toStoredError({ status: 402, error: "card_declined" })).toEqual({
    message: "an object with the fields status, error",
    details: { status: 402, error: "card_declined" },
  });
  expect(toStoredError(new HandlerError("OUT", { details: { left: 2 } }))).toMatchObject({ details: { left: 2 } });
});

it.each<[unknown, string, unknown]>([
  [["XX00", 7], "an array", ["XX00", 7]],
  [new URL("https://bank.example/XX00"), "an instance of URL", "https://bank.example/XX00"],
  [new Date(0), "an instance of Date", "1970-01-01T00:00:00.000Z"],
  [{ iban: "XX00", toString: () => "XX00" }, "an object with the fields iban, toString", { iban: "XX00" }],
])("puts the thrown data %s into the details, and only its shape into the message", (thrown, message, details) => {
  expect(toStoredError(thrown)).toEqual({ message, details });
});

it("takes a thrown string for a message, and a cause that is a string for data", () => {
  expect(toStoredError("declined")).toEqual({ message: "declined" });
  expect(toStoredError(new Error("declined", { cause: "XX00" })).cause).toEqual({
    message: "a string",
    details: "XX00",
  });
});

it("gives the log the data of an error and of its cause, but not the fields of a record with a message", () => {
  const logged = withDataInMessages(toStoredError({ status: 402, cause: { message: "late", request: "GET /" } }));
  expect(logged.message).toContain('"status":402');
  expect(logged.cause?.message).toBe("late");
  expect(withDataInMessages(toStoredError(new Error("no", { cause: [7] }))).cause?.message).toBe("an array: [7]");
});

it("leaves credentials out", () => {
  const config = { headers: { Authorization: "Bearer hunter2" } };
  for (const thrown of [{ config }, Object.assign(new Error("401"), { config })])
    expect(JSON.stringify(toStoredError(thrown))).not.toContain("hunter2");
});

it("is bounded and can be sent, whatever was thrown", () => {
  const cycle = new Error("x".repeat(1e6));
  cycle.cause = cycle;
  const wide = new AggregateError(Array.from({ length: 1_000 }, () => new Error("y".repeat(5_000), { cause: cycle })));
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const rows = { rows: Array.from({ length: 1e5 }, (_, id) => ({ id, big: 1n, odd: "\ud800", none: Number.NaN })) };
  for (const thrown of [cycle, wide, proxy, rows, null, undefined, Symbol("s"), Object.create(null) as object])
    expect(encodePayload(toStoredError(thrown), "error").length).toBeLessThan(10_000);
  expect(toStoredError(cycle).stack).toContain("stored-error.test.ts");
});

it("reads retry hints and ignores invalid ones", () => {
  expect(retryHintsOf({ isFinal: true, retryAfterMs: 1.5 })).toEqual({ isFinal: true, retryAfterMs: 2 });
  for (const retryAfterMs of [Number.NaN, -1, "5"]) expect(retryHintsOf({ retryAfterMs })).toEqual({});
});
