/** Warnings and plain errors have a code, which the error reference lists. */
import { readFileSync } from "node:fs";
import { expect, it, vi } from "vitest";
import { unseal } from "../../machines/workflows/format.js";
import { surface, withCode } from "../../src/base/mishaps.js";

const REFERENCE = readFileSync(new URL("../../docs/reference/errors.md", import.meta.url), "utf8");

it.each([
  ["a plain error", new Error("a bug"), "BACKGROUND_ERROR"],
  ["a string", "a bug", "BACKGROUND_ERROR"],
  ["an error with a numeric code", new DOMException("stopped", "AbortError"), "BACKGROUND_ERROR"],
  ["an error with a code", withCode(new Error("restored"), "LOG_RECORDS_LOST"), "LOG_RECORDS_LOST"],
  ["an error that keeps its first code", withCode(withCode(new Error("busy"), "LOG_BUSY"), "RAFT_WARNING"), "LOG_BUSY"],
])("the warning about %s has a documented code", (_, thrown, code) => {
  using warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  surface(thrown, "a listener failed");
  expect(warn.mock.calls).toMatchObject([[{ name: "FractalTreeWarning", code }]]);
  expect(REFERENCE).toContain(`| \`${code}\``);
});

it("a workflow in a newer format is rejected with a code", () => {
  const stored = { name: "ship", steps: [{ id: "[format 99]" }] };
  expect(() => unseal(stored as never)).toThrow(expect.objectContaining({ code: "WORKFLOW_TOO_NEW" }) as Error);
});
