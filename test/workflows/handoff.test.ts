/** Handoffs as files really hold them, and the helpers that change a message. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { HandoffProtocol } from "../../src/workflows.js";

const agents = { sourceAgentId: "a1", sourceAgentType: "parser", targetAgentId: "a2", targetAgentType: "analyzer" };
const message = HandoffProtocol.create({ ...agents, taskDescription: "Größe prüfen,]" });
const text = JSON.stringify(message, null, 2);

function warningsOf(read: () => unknown): string {
  const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emit.mockRestore());
  read();
  return emit.mock.calls.map(([warning]) => String(warning)).join("\n");
}

describe("deserialize", () => {
  it.each<[string, string | Uint8Array]>([
    ["a byte order mark and CRLF", `\uFEFF${text.replaceAll("\n", "\r\n")}\r\n`],
    ["CR", text.replaceAll("\n", "\r")],
    ["UTF-8 bytes with a mark", Buffer.from(`\uFEFF${text}`)],
    ["UTF-16 LE", Buffer.from(`\uFEFF${text}`, "utf16le")],
    ["UTF-16 BE without a mark", Buffer.from(text, "utf16le").swap16()],
    ["trailing commas", text.replaceAll(/\n( *)\}/g, ",\n$1}")],
  ])("reads %s", (_, input) => {
    expect(HandoffProtocol.deserialize(input)).toEqual(message);
  });

  it("names the cause if it cannot read the input", () => {
    expect(() => HandoffProtocol.deserialize(Buffer.from(text, "utf16le").toString())).toThrow("UTF-16");
    expect(() => HandoffProtocol.deserialize("")).toThrow("empty");
    expect(() => HandoffProtocol.deserialize(message as never)).toThrow("pass an object to validate()");
  });

  it("warns of bytes that are not UTF-8", () => {
    expect(warningsOf(() => HandoffProtocol.deserialize(Buffer.from(text, "latin1")))).toContain("not valid UTF-8");
  });
});

describe("validate", () => {
  it("accepts an impossible date and a misplaced field with a warning", () => {
    const warnings = warningsOf(() =>
      HandoffProtocol.validate({ ...message, timestamp: "2031-02-29T12:00:00Z", input: 1 }),
    );
    expect(warnings).toContain('got "2031-02-29T12:00:00Z"');
    expect(warnings).toContain("message.input is ignored there; move it to message.context.input");
  });

  it("accepts a leap day and a leap second silently", () => {
    expect(warningsOf(() => HandoffProtocol.validate({ ...message, timestamp: "2032-02-29T23:59:60.5+05:30" }))).toBe(
      "",
    );
  });

  it("quotes a bounded part of a wrong value, and rejects shared parts that expand too far", () => {
    expect(() => HandoffProtocol.validate({ ...message, version: "9".repeat(100_000) })).toThrow(/^.{1,300}$/);
    let input: unknown = [];
    for (let level = 0; level < 40; level += 1) input = [input, input];
    expect(() => HandoffProtocol.create({ ...agents, taskDescription: "x", context: { input } })).toThrow(
      "refers to many times",
    );
  });
});

it("adds results and progress to a copy", () => {
  const parsed = HandoffProtocol.addResult(message, { stepId: "parse", result: 1 });
  const skipped = HandoffProtocol.addResult(parsed, { stepId: "lint", status: "skipped" });
  const counted = HandoffProtocol.updateProgress(HandoffProtocol.updateProgress(skipped, { totalSteps: 3 }), {
    completedSteps: 2,
  });
  expect(counted.context.previousResults).toEqual([
    { stepId: "parse", status: "completed", result: 1 },
    { stepId: "lint", status: "skipped" },
  ]);
  expect([counted.progress, message.context.previousResults]).toEqual([
    { completedSteps: 2, totalSteps: 3 },
    undefined,
  ]);
  expect(() => HandoffProtocol.updateProgress(counted, { completedSteps: 4 })).toThrow("at most totalSteps (3)");
  expect(() => HandoffProtocol.updateProgress(message, { completedSteps: 1 })).toThrow("totalSteps");
  expect(() => HandoffProtocol.addResult(message, { stepId: "" })).toThrow("previousResults.0.stepId");
});
