/** Reports the errors of an application's transport, whichever it is. */
import { textOf } from "../../base/mishaps.js";
import type { ResolvedAppOptions } from "../options/options.js";

/** Returns the transport's option `onError`. */
export function transportErrorLogger({ name, logger }: ResolvedAppOptions): (error: Error) => void {
  return (err) => logger.warn({ event: "app.transportError", app: name, err }, textOf(err));
}
