/** Logs where an application's data is, so that a start on the wrong storage can be seen. */
import { quoteInput } from "../../base/text-input.js";
import type { ResolvedAppOptions } from "../options/options.js";

/** `location` must not contain a password. */
export function logStorage({ name: app, address, logger }: ResolvedAppOptions, location: string, isNew: boolean): void {
  const message = `${app} ${isNew ? "starts without data" : "has found its data"} in ${location}`;
  logger.info({ event: "app.storageOpened", app, storage: address.kind, location, isNew }, message);
}

/** Returns ` at HOST:PORT`, or nothing if the URL does not show its host safely. */
export function atHost(text: string): string {
  if (!URL.canParse(text)) return "";
  const { host, pathname, search, searchParams, hash } = new URL(text);
  // An `@` after the host shows a password that was not percent-encoded, and that the parser has taken for the host.
  if (`${pathname}${search}${hash}`.includes("@")) return "";
  const server = searchParams.get("host") ?? host;
  return server === "" ? "" : ` at ${server}`;
}

export function warnOfUrlSchema({ name: app, logger }: ResolvedAppOptions, urlSchema: string): void {
  logger.warn(
    { event: "app.urlSchemaIgnored", app, urlSchema },
    `the URL selects the schema ${quoteInput(urlSchema)}, but the tables of ${app} are in the schema fractal_tree; give the option schema: "fractal_tree" to keep this data, or another name for each environment that shares the database`,
  );
}
