/** The summary of an actor, for the dashboard and the terminal. It runs in browsers, too. */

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
