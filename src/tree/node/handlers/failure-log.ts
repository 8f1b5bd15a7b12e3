/** Logs the errors of handlers. The caller gets only the message, so the stack is found here. */
import { codeOf, propertyOf, toError } from "../../../base/mishaps.js";
import { MACHINE_SEND } from "../../protocol/machine-events.js";
import type { NodeCore } from "../core/core.js";
import { isRepeatedRejection } from "../core/overload.js";

interface FailedCall {
  readonly id: string;
  readonly name: string;
}

/** The errors of a handler's own calls to an overloaded target. They come as fast as the calls do. */
const OVERLOAD_CODES: ReadonlySet<string> = new Set([
  "OVERLOADED",
  "DEADLINE_EXCEEDED",
  "ACTOR_OVERLOADED",
  "ACTOR_UNAVAILABLE",
]);

export function logFailure(core: NodeCore, { name, id }: FailedCall, err: Error): void {
  if (isRepeatedOverload(core, name, err)) return;
  // An event that meets the end of its machine is no failure, and its sender is told.
  if (name === MACHINE_SEND && codeOf(err) === "MACHINE_NOT_RUNNING") return;
  core.log.error(
    { event: "handler.failed", path: core.path, name, commandId: id, err },
    `the handler of ${name} failed: ${err.message}`,
  );
}

export function logLeftOut({ log, path }: NodeCore, { name, id }: FailedCall, why: unknown): void {
  const err = toError(why);
  log.warn(
    { event: "handler.detailsLeftOut", path, name, commandId: id, err },
    `the error of ${name} goes without its details: ${err.message}`,
  );
}

function isRepeatedOverload(core: NodeCore, name: string, error: Error): boolean {
  // A rejection that has passed through other handlers arrives as their code.
  const passed = propertyOf(error, "handlerCode");
  const code = typeof passed === "string" && passed !== "" ? passed.replace(/^ft\./, "") : codeOf(error);
  return OVERLOAD_CODES.has(code) && isRepeatedRejection(core, `handler ${name} ${code}`);
}
