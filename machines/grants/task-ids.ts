/**
 * Recognizes the task ids that a confined child's own client has made. Any other id needs a grant, or the child could take
 * an id that a neighbour is about to use, and so suppress that neighbour's task.
 *
 * A _generated_ id is `LEASE.COUNT`, both in base 36. The numbers of leases only grow.
 */
import { leaseOf } from "../leases/lease-tables.js";
import type { Board } from "../tasks/board.js";
import { readTask } from "../tasks/reading/find-task.js";
import type { RequestOf } from "../tasks/requests.js";
import type { Access } from "./access.js";
import { isInside } from "./grant.js";

export type IdOrigin =
  | { readonly type: "ownLease" }
  | { readonly type: "earlierLease"; readonly lease: string }
  /** A user has chosen the id, or it belongs to a later lease. */
  | { readonly type: "other" };

const GENERATED_ID = /^([\da-z]+)\.[\da-z]+$/;

export function originOfId(id: string, ownLease: string): IdOrigin {
  const own = Number(ownLease).toString(36);
  const [, prefix = ""] = GENERATED_ID.exec(id) ?? [];
  if (prefix === own) return { type: "ownLease" };
  // The length tells a lease from a word, as in `order.17`.
  if (prefix.length !== own.length || prefix > own) return { type: "other" };
  return { type: "earlierLease", lease: String(Number.parseInt(prefix, 36)) };
}

/** Whether the caller's lease has made the id, or a lease that the caller may have lost while it created the task. */
export function isOwnGeneratedId(access: Access, board: Board, id: string): boolean {
  const origin = originOfId(id, access.lease);
  switch (origin.type) {
    case "ownLease":
      return true;
    case "earlierLease":
      return leaseOf(access.log, origin.lease) === undefined && !isTakenByOther(access, board, id);
    case "other":
      return false;
    default:
      return origin satisfies never;
  }
}

/** A client names a help task after the claim that is blocked, or else after its lease. */
export function isOwnHelpId({ lease }: Access, request: RequestOf<"task.block" | "worker.block">): boolean {
  const blocked = request.type === "task.block" ? request.token : lease;
  return request.task.id.startsWith(`help-${blocked}-`);
}

function isTakenByOther(access: Access, board: Board, id: string): boolean {
  const existing = readTask(board, id);
  return existing !== null && !isInside(access, existing.by);
}
