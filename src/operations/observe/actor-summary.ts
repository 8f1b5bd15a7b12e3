/** The summary of an actor, for the dashboard and the terminal. It runs in browsers, too. */
import type { ActorHandoff } from "../../actors/kind/views.js";

/** Removes the ids, and the sentence about a task or run, for a view in which each has a line of its own. */
export function summaryWithoutWork(summary: string, work: readonly ActorHandoff[]): string {
  return work.reduce(
    (text, { type, name, id, explanation }) =>
      text.replace(` The ${type} ${name}: ${explanation}.`, "").replace(` (${id})`, ""),
    summary,
  );
}
