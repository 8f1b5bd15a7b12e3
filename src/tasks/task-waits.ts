/** The `{ timeoutMs, signal }` of calls that also have options of their own. */
import { waitOptionsOf } from "../base/async/deadline.js";
import { known, record } from "../base/option-checks.js";
import { type HostWaitOptions, WAIT_OPTIONS, waitOf } from "../coordination/client/client.js";

/**
 * Checks the names of `options`, and returns the wait. It may be given as the last argument or among the options, so
 * that `list({ timeoutMs })` and `list({}, { timeoutMs })` both work. @throws InvalidOptionError
 */
export function waitIn(options: object, names: readonly string[], wait: HostWaitOptions | undefined): HostWaitOptions {
  known("options", record("options", options), [...names, ...WAIT_OPTIONS]);
  return { ...waitOptionsOf(options), ...waitOf(wait) };
}
