/** Reports what a user's listener, rule or hook has thrown. The node goes on. */
import { defaultLogOf } from "./default-log.js";
import { safeLine } from "../../../base/logging/safe-text.js";
import { surface, textOf, toError } from "../../../base/mishaps.js";
import { crashLine } from "./crash-text.js";
import { userCodeObserver } from "../../../base/user-code-observer.js";
import type { Logger, ResolvedNodeOptions } from "../options/options.js";

interface ReportingNode {
  readonly path: string;
  readonly options: ResolvedNodeOptions;
  readonly log: Logger;
}

export function reportUserFailure({ path, options, log }: ReportingNode, what: string, thrown: unknown): void {
  const where = `${what} at ${path} failed`;
  const observer = userCodeObserver.getStore();
  observer?.failed(where, thrown);
  if (observer?.isReplay === true) return;
  if (options.logger === null) emitWarning(options, where, thrown);
  const fields = { event: "user.failed", path, what, err: toError(thrown) };
  log.error(...crashLine(fields, `${what} failed`, thrown));
}

function emitWarning(options: ResolvedNodeOptions, where: string, thrown: unknown): void {
  const { repeats } = defaultLogOf(options);
  if (repeats === null || repeats.admit("user.failed", safeLine(`${where}: ${textOf(thrown)}`))) surface(thrown, where);
}
