/** The mark on a handler whose task type has slots of its own. A function that wraps the handler must keep it. */

/** Registered, because a bundler may copy this module. */
const OWN_SLOTS = Symbol.for("fractal-tree.slots");

export function ownSlotsOf(handler: object): number | undefined {
  return (handler as { readonly [OWN_SLOTS]?: number })[OWN_SLOTS];
}

/** Marks the function itself, so pass a new one. */
export function withOwnSlots<Handler extends object>(handler: Handler, slots: number | undefined): Handler {
  return slots === undefined ? handler : Object.assign(handler, { [OWN_SLOTS]: slots });
}
