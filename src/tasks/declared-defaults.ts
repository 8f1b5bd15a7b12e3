/** The mark on a handler that `task(…).handler` has returned: the declaration's defaults, which its replica publishes. */

/** Registered, because a bundler may copy this module. */
const DEFAULTS = Symbol.for("fractal-tree.defaults");

/** A handler without a declaration has no defaults. */
export function defaultsOf(handler: object): object {
  return (handler as { readonly [DEFAULTS]?: object })[DEFAULTS] ?? {};
}

/** Marks the function itself, so pass a new one. */
export function withDefaults<Handler extends object>(handler: Handler, defaults: object): Handler {
  return Object.assign(handler, { [DEFAULTS]: defaults });
}
