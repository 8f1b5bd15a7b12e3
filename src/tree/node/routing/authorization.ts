/** Whether a node lets a call pass that comes from, or goes to, another branch of the tree: its user's rule decides. */
import { type Outcome, refused } from "../../calls/call.js";
import { callListener } from "../../../base/mishaps.js";
import { pathBelow } from "../../protocol/path.js";
import { STREAM_EXCHANGE } from "../../protocol/stream-names.js";
import type { NodeCore } from "../core/core.js";
import { DeniedCallers } from "../core/denied-callers.js";
import type { PassingCall } from "../options/options.js";

const deniedCallers = new WeakMap<NodeCore, DeniedCallers>();

/** Null when it may pass; a rule that throws lets nobody pass. */
export function refusalBy(core: NodeCore, call: PassingCall): Outcome | null {
  const { authorize } = core.options;
  if (authorize === null || call.name === STREAM_EXCHANGE) return null;
  let isAllowed = false;
  const complain = (thrown: unknown): void => core.complain("authorize", thrown);
  const ask = (each: PassingCall): unknown => {
    const answer: unknown = authorize(each);
    isAllowed = answer === true;
    // One that is asynchronous by mistake allows nothing, and may throw later.
    return answer;
  };
  callListener(ask, call, complain);
  if (isAllowed) return null;
  const caller = call.caller ?? "an unidentified node";
  const message = `${core.path} does not let ${caller} call ${call.path}: its option authorize decides`;
  logDenial(core, call, message);
  return refused("FORBIDDEN", message);
}

/** An operator need not rely on the caller to report a denial. The level is info, because it shows a rule at work. */
export function logDenial(core: NodeCore, { caller, path: target, name }: PassingCall, message: string): void {
  const denied = deniedCallers.get(core) ?? new DeniedCallers();
  deniedCallers.set(core, denied);
  if (!denied.admit(caller, core.now())) return;
  const fields = { event: "call.forbidden", path: core.path, caller, target, name } as const;
  core.log.info(fields, `${message} (operation ${JSON.stringify(name)})`);
}

/** Ancestors may do everything below them. */
export function isFromAbove(core: NodeCore, caller: string | null): boolean {
  return caller !== null && pathBelow(caller, core.path) !== null;
}
