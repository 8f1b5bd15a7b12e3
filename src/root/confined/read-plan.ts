/**
 * Decides how a confined child's read is checked. Usually a _guard_ checks it against the grants, inside the decision of
 * the service's machine. But the root answers some reads outside any machine, where a guard would never run.
 */
import type { Scope } from "../../../machines/grants/grant.js";
import { refuseUngrantable } from "../../../machines/grants/request-rules.js";
import type { Refusal } from "../../../machines/state/log-machine.js";
import { type Asked, PARTS } from "../../coordination/host/host-contract.js";
import { isCheckpointRequest } from "../../tasks/checkpoints/requests.js";
import { TASKS } from "../../tasks/client/board-line.js";

type ReadPlan =
  /** The next part of a large answer. It needs no check: the root keeps parts only for the caller that it has checked. */
  | { readonly kind: "part" }
  /** No grant could allow it, so it is rejected before the root loads anything. */
  | { readonly kind: "ungrantable"; readonly refusal: Refusal; readonly isReported: boolean }
  /** Asks whether checkpoints are in the store or the backlog, which any child may know. */
  | { readonly kind: "location" }
  /** Asks for a task with its checkpoints' names. The root reads those as itself, so `plainRead` must pass the guard first. */
  | { readonly kind: "withCheckpoints"; readonly plainRead: Asked }
  /** The guard checks it. */
  | { readonly kind: "plain" };

/** The plan depends on no grant. `scope` only names the child in a rejection. */
export function planRead(scope: Scope, { service, request }: Asked): ReadPlan {
  if (service === PARTS) return { kind: "part" };
  const refusal = refuseUngrantable(scope, service, request);
  if (refusal !== null) return { kind: "ungrantable", refusal, isReported: !isRoutine(request) };
  if (service !== TASKS || !isCheckpointRequest(request)) return { kind: "plain" };
  if (request.type === "checkpoints.locate") return { kind: "location" };
  return { kind: "withCheckpoints", plainRead: { service, request: { ...request, withCheckpoints: false } } };
}

/** A busy worker lists the queues by itself, only to word a warning. That is no fault to report. */
function isRoutine(request: unknown): boolean {
  return (request as { readonly type?: unknown } | null)?.type === "queue.list";
}
