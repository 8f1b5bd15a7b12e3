/**
 * For Node's `--import`: makes `xstate` the oldest supported version in the whole process. Vite's alias reaches only the
 * files that Vite loads. Node itself loads the built package, and the packages that use XState, such as `@xstate/graph`.
 */
import Module, { register } from "node:module";

const oldest = (specifier) => specifier.replace(/^xstate(?=$|\/)/, "xstate-oldest");

/** Node's hook for `import`. */
export function resolve(specifier, context, next) {
  return next(oldest(specifier), context);
}

// Node loads this file once more to get the hook.
if (!import.meta.url.endsWith("?hook")) register(`${import.meta.url}?hook`);

// Node 20 has no public hook for `require`.
/* oxlint-disable no-underscore-dangle -- Node's name */
const resolveFilename = Module._resolveFilename.bind(Module);
Module._resolveFilename = (specifier, ...rest) => resolveFilename(oldest(specifier), ...rest);
