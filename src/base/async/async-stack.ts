/**
 * Reads from V8's stack traces which asynchronous functions wait for something. A trace ends at a callback, and at a
 * promise that has several waiters.
 */

/** More than anybody's functions wait for each other. */
const FRAMES_MAX = 200;

/** Those that run and those that wait for them, innermost first. */
export function functionsOnStack(): readonly (string | null)[] {
  // As some hardened environments have it.
  if (!Object.isExtensible(Error)) return [];
  const { stackTraceLimit } = Error;
  const prepareStackTrace = Reflect.get<typeof Error, "prepareStackTrace">(Error, "prepareStackTrace");
  const holder: { readonly stack?: readonly (string | null)[] } = {};
  try {
    Error.stackTraceLimit = FRAMES_MAX;
    Error.prepareStackTrace = (_, sites) => sites.map((site) => site.getFunctionName());
    Error.captureStackTrace(holder);
    return holder.stack ?? [];
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
    Error.prepareStackTrace = prepareStackTrace;
  }
}

/** Names the functions that wait for the promise to which `resolve` belongs. It never calls `resolve`. */
export function functionsAwaiting(resolve: (value: unknown) => unknown): Promise<readonly (string | null)[]> {
  return new Promise((report) => {
    const probe = async (): Promise<void> => {
      await Promise.resolve();
      report(functionsOnStack());
      await new Promise(() => {});
    };
    // V8 follows a promise's own resolve function to that promise's waiters.
    void probe().then(resolve);
  });
}
