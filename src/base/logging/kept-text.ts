/**
 * A node keeps the text of its last log lines, and every viewer of the dashboard can read them. So a line whose text has
 * users' data, for the log's owner, also carries a text without that data, which the node keeps instead.
 */

/** The key of that text among a line's fields. No logger receives it. */
export const KEPT_TEXT = Symbol("kept text");

/** Returns the text of a line that viewers may read. */
export function keptTextOf(fields: object, text: string): string {
  return (fields as { readonly [KEPT_TEXT]?: string })[KEPT_TEXT] ?? text;
}
