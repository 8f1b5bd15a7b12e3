import type { App } from "./api.js";

/** Resolves with the process's replica, as `sharedApp` returns it. */
export type AppGetter = () => Promise<App>;

/** A property of a getter: the signal that aborts when the process has been told to end. All bundles share the symbol. */
export const CLOSING = Symbol.for("fractal-tree.closing");
