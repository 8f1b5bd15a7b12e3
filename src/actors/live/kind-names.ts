/** The names of the live kinds that this process has declared. All bundled copies of the library share them. */

const KEY = Symbol.for("fractal-tree.liveKinds");

export const declaredKindNames: Set<string> = ((globalThis as { [KEY]?: Set<string> })[KEY] ??= new Set());
