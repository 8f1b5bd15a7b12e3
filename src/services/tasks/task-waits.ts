/** The `{ timeoutMs, signal }` of calls that also have options of their own. */
import { known, record } from "../../option-checks.js";
import { type HostWaitOptions, WAIT_OPTIONS, waitOf } from "../client/client.js";

/**
 * Checks the names of `options`, and returns the wait. It may be given as the last argument or among the options, so
 * that `list({ timeoutMs })` and `list({}, { timeoutMs })` both work. @throws InvalidOptionError
 */
export function waitIn(options: object, names: readonly string[], wait: HostWaitOptions | undefined): HostWaitOptions {
  known("options", record("options", options), [...names, ...WAIT_OPTIONS]);
  const { timeoutMs, signal } = options as HostWaitOptions;
  return { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal !== undefined && { signal }), ...waitOf(wait) };
}
