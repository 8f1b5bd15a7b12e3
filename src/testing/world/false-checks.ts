/** Makes a user's `check` fail when it returns false, as it does when it throws. */
import { propertyOf } from "../../base/mishaps.js";

/** The result throws, or rejects, if `check` gives false. */
export function failingOnFalse<Args extends readonly unknown[]>(
  check: (...args: Args) => unknown,
): (...args: Args) => unknown {
  return (...args) => {
    const result = check(...args);
    const isPromise = typeof propertyOf(result, "then") === "function";
    return isPromise ? Promise.resolve(result).then(rejectFalse) : rejectFalse(result);
  };
}

function rejectFalse(result: unknown): void {
  if (result === false) throw new Error("check has returned false");
}
