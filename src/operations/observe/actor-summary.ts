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

/** Returns the sentence that follows the summary of a waiting actor, or an empty string. `events` are newest first. */
export function ignoredNote({
  status,
  events: [last],
}: {
  readonly status: string;
  readonly events: readonly { readonly event: string; readonly isHandled?: boolean | undefined }[];
}): string {
  return status === "active" && last?.isHandled === false ? ` Its last event, ${last.event}, was ignored.` : "";
}
