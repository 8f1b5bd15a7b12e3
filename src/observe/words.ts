/** Words that the dashboard and the terminal share. It runs in browsers, too. */
import type { TreeRow } from "../node/view/tree-view.js";

export function stateOf({ state, link, draining, reasons }: TreeRow): string {
  const notes = [
    ...(link === "alive" || link === "opening" ? [] : [link]),
    ...reasons,
    ...(draining ? ["draining"] : []),
  ];
  return notes.length === 0 ? state : `${state} (${notes.join(", ")})`;
}
