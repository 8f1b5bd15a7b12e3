/** Handoffs as files really hold them, and the helpers that change a message. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { HandoffProtocol } from "../../src/workflows.js";
import { ORDINARY_FILES, OTHER_ENCODINGS } from "../base/saved-files.js";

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
  it.each(ORDINARY_FILES)("reads %s as bytes and as a string", (_, save) => {
    expect(HandoffProtocol.deserialize(save(text))).toEqual(message);
    expect(HandoffProtocol.deserialize(save(text).toString())).toEqual(message);
  });

  it.each(OTHER_ENCODINGS)("rejects %s", (_, save) => {
    expect(() => HandoffProtocol.deserialize(save(text))).toThrow("message must be JSON: it is not UTF-8 text");
  });

  it("names the cause if it cannot read the input, and quotes none of it", () => {
    expect(() => HandoffProtocol.deserialize('{"pin":hunter2}')).toThrow(/^(?!.*unter).*syntax error/);
    expect(() => HandoffProtocol.deserialize("")).toThrow("empty");
    expect(() => HandoffProtocol.deserialize(message as never)).toThrow("pass an object to validate()");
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
