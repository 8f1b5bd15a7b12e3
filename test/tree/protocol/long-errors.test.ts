/** A durable actor stores the same errors in each of its steps. */
import { expect, it, vi } from "vitest";
import { redactedStart } from "../../../src/base/secrets.js";
import { toStoredError } from "../../../src/tree/protocol/stored-error.js";

vi.mock(import("../../../src/base/secrets.js"), { spy: true });

it("searches a long message for secrets only once, until it changes", () => {
  const error = new Error("a".repeat(20_000));
  const first = toStoredError(error);
  vi.mocked(redactedStart).mockClear();

  expect(toStoredError(error)).toEqual(first);
  expect(redactedStart).not.toHaveBeenCalled();
  error.message = "b".repeat(20_000);
  expect(toStoredError(error).message).toMatch(/^b/);
});
