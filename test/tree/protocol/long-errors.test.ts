/** A durable actor stores the same errors in each of its steps. */
import { expect, it, vi } from "vitest";
import { toStoredError } from "../../../src/statechart/stored-error.js";

/** Counts the searches of a regular expression in a long text. */
function searchesIn(store: () => unknown): number {
  using exec = vi.spyOn(RegExp.prototype, "exec");
  store();
  return exec.mock.calls.filter(([text]) => text.length > 500).length;
}

it("searches a long message for secrets only once, until it changes", () => {
  const error = new Error("a".repeat(20_000));
  const store = () => toStoredError(error);

  expect(searchesIn(store)).toBeGreaterThan(0);
  expect(searchesIn(store)).toBe(0);
  error.message = "b".repeat(20_000);
  expect(store().message).toMatch(/^b/);
});
