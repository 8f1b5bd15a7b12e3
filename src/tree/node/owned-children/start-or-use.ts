/**
 * `startChild` with `ifExists: "use"`. Without it, all but one of the requests that start the same child are rejected
 * before that child can take their calls.
 *
 * Each caller looks at the child, waits if the child is between two states, and looks again. The first one that finds the
 * id free starts the child, and the others share the outcome of that start.
 *
 * SOU1. A caller that gives up ends only its own wait, and starts nothing afterwards.
 * SOU2. A start that fails is not repeated for the callers that have waited for it.
 * SOU3. An id that the node's machine lists is left to that list, which would otherwise find it taken.
 * SOU4. A child that has crashed in its first step is not used, although its supervisor may count it as ready.
 */
import type { SupervisedChild } from "../../../../machines/supervision/supervised-child.js";
import type { Deadline } from "../../../base/async/deadline.js";
import { ChildExistsError, ChildNotStartedError } from "../../../base/errors.js";
import { REASON_FIRST_STEP, REASON_LEAVING, STATES } from "../../protocol/messages.js";
import type { ChildLink } from "../children/child-link.js";
import type { Children } from "../children/children.js";
import type { NodeCore } from "../core/core.js";
import type { ResolvedChildSpec } from "../options/child-options.js";
import type { ChildInfo } from "./child-info.js";
import type { OwnedChildren } from "./owned-children.js";

export interface StartOrUsePort {
  readonly core: NodeCore;
  readonly children: Children;
  readonly owned: OwnedChildren;
  /** Whether starting a child means something: the node runs and is not stopping. */
  readonly isRunning: boolean;
}

interface Operations {
  info(id: string): ChildInfo;
  restart(id: string): Promise<ChildInfo>;
  standsBy(id: string): boolean;
  startInProgress(id: string): Promise<ChildInfo> | undefined;
}

export interface StartOrUse {
  readonly port: StartOrUsePort;
  readonly operations: Operations;
  readonly spec: ResolvedChildSpec;
  readonly deadline: Deadline;
  /** Declares and starts the child, as a plain `startChild` does. */
  readonly start: () => Promise<ChildInfo>;
}

/** The child, or null if the caller has to look again. */
type Look = Promise<ChildInfo | null>;

/** How often a remote child that joins or leaves is looked at, in milliseconds. No supervisor decides about it. */
const POLL_MS = 20;

const FAILED_STARTS: ReadonlySet<string> = new Set(["finished", "terminated", "escalated"]);

export async function startOrUse(request: StartOrUse): Promise<ChildInfo> {
  const { port, spec, deadline } = request;
  for (;;) {
    const looked = look(request);
    // The link is taken before the wait, because a template's child is forgotten at its end.
    const link = port.children.get(spec.id);
    const info = await looked;
    if (info !== null) {
      if (link !== undefined && !info.remote) await assertNotCrashed(request, link); // SOU4
      return info;
    }
    if (deadline.isOver) deadline.signal.throwIfAborted(); // SOU1
    const isHalted = port.owned.has(spec.id) && port.owned.supervision.machine.isHalted;
    if (isHalted || !port.isRunning)
      throw new ChildNotStartedError(`${port.core.path}.${spec.id}`, "its parent is not running");
  }
}

async function look(request: StartOrUse): Look {
  const { core, children, owned } = request.port;
  const { id } = request.spec;
  const listChange = core.listing?.nextChange(id) ?? null;
  if (listChange !== null) return listChange.then(() => null); // SOU3
  const link = children.get(id);
  if (link === undefined) return request.start();
  const child = owned.has(id) ? owned.supervision.machine.get(id) : undefined;
  return child === undefined ? lookAtRemote(request, link) : lookAtOwned(request, link, child);
}

async function lookAtOwned(request: StartOrUse, link: ChildLink, child: SupervisedChild): Look {
  const { port, operations, deadline } = request;
  const { id } = link;
  const outcome = child.terminated ? undefined : operations.startInProgress(id);
  if (outcome !== undefined) return outcome; // SOU2
  if (operations.standsBy(id)) return operations.info(id);
  if (child.state === "stopped" && child.terminated) return operations.restart(id);
  const isEnding = child.state === "stopping" || child.terminated || (child.state === "running" && willEnd(link));
  if (child.state === "running" && !isEnding) return operations.info(id);
  port.owned.hurry(id, "call");
  const decision = await port.owned.supervision.nextChange(id, deadline.signal);
  if (decision === null || isEnding) return null;
  // Another look could wait for ever for a child that ends as soon as it is ready.
  if (decision.decision === "ready" && port.owned.has(id)) return operations.info(id);
  const hasFailed = FAILED_STARTS.has(decision.decision) && !operations.standsBy(id);
  if (hasFailed) throw new ChildNotStartedError(link.path, decision.reason); // SOU2
  return null;
}

/** @throws ChildNotStartedError, once the child has ended, because only its end reports the cause */
async function assertNotCrashed({ port, operations, deadline }: StartOrUse, link: ChildLink): Promise<void> {
  if (!hasCrashed(link) || operations.standsBy(link.id)) return;
  if (link.isOpen) await port.owned.supervision.nextChange(link.id, deadline.signal);
  throw new ChildNotStartedError(link.path, link.endedWhy || "its machine crashed");
}

/** A crash is reported only later, unless it was in the first step. A child in this thread can be asked. */
function hasCrashed(link: ChildLink): boolean {
  if (link.localCore?.machine?.hasCrashed === true) return true;
  return link.hasReported && ((link.report?.reasons ?? 0) & REASON_FIRST_STEP) !== 0;
}

/** Whether a child has finished, has failed or is stopping, although its supervisor still counts it as running. */
function willEnd(link: ChildLink): boolean {
  if (link.hasFinished || hasCrashed(link)) return true;
  // The stop of an idle child is reported only later.
  if (link.localCore?.isLeaving === true) return true;
  const { report } = link;
  if (report === null || !link.hasReported) return false;
  return STATES[report.state] === "FAILED" || (report.reasons & REASON_LEAVING) !== 0;
}

/** The id belongs to a child that this node does not start: it was declared as remote, or has joined by itself. */
async function lookAtRemote({ port, operations, spec, deadline }: StartOrUse, link: ChildLink): Look {
  const { core, children } = port;
  if (!link.listed && link.boot === "") {
    // An announcement alone does not hold the id: it may be the last message of a predecessor.
    children.forget(link);
    if (children.get(link.id) === undefined) return null;
  }
  if (spec.owned === null) return operations.info(link.id);
  const isSettled = (): boolean => (link.isAttached ? !willEnd(link) : !link.isOpen);
  if (!isSettled()) {
    const untilMs = core.now() + spec.owned.plan.startTimeoutMs;
    const isOver = (): boolean => isSettled() || !port.isRunning || deadline.isOver;
    while (!isOver() && core.now() < untilMs) await new Promise<void>((resolve) => core.wait(resolve, POLL_MS));
    if (isOver()) return null;
  } else if (link.isAttached) return operations.info(link.id);
  throw new ChildExistsError(link.path, "it is remote and not ready, so start its process, or delete it first");
}
