/** The `{ timeoutMs, signal }` of calls that also have options of their own. */
import { waitOptionsOf } from "../base/async/deadline.js";
import { record, knownKeys } from "../base/option-checks.js";
import type { AllNames } from "../base/option-names.js";
import { type HostWaitOptions, WAIT_OPTIONS, waitOf } from "../coordination/client/client.js";

/**
 * Checks the names of `options`, and returns the wait. It may be given as the last argument or among the options, so
 * that `list({ timeoutMs })` and `list({}, { timeoutMs })` both work. @throws InvalidOptionError
 */
export function waitIn<Options extends object, Name extends string = never>(
  options: Options,
  names: AllNames<Options, Name, (typeof WAIT_OPTIONS)[number]>,
  wait: HostWaitOptions | undefined,
): HostWaitOptions {
  knownKeys("options", record("options", options), [...names, ...WAIT_OPTIONS]);
  return { ...waitOptionsOf(options), ...waitOf(wait) };
}
