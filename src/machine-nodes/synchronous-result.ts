/** Rejects a promise from a function of the snapshot. Nothing awaits it, so its rejection would end the process. */
import { InvalidOptionError } from "../base/errors.js";

/** @throws InvalidOptionError for a promise */
export function synchronous<Result>(result: Result): Result {
  if (!(result instanceof Promise)) return result;
  result.catch(() => {});
  throw new InvalidOptionError("its result", result, "a plain value", "but it is a promise; remove async");
}
