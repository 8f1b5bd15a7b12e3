/**
 * A declared limit is that of the deployed code (TK17).
 *
 * The term `declaredLimits` names the gates of the limits that a task has from its declaration. For these, the root uses
 * the `max` and `perMs` that the replicas have published. The stored terms never change, so neither do a task's lane
 * and sequence.
 */
import type { RateLimit, TaskLimit, TaskWish } from "../requests.js";
import { gateOf, type Task } from "../rows.js";

/** The limits of the published declarations, by task type. */
export type DeclaredLimits = ReadonlyMap<string, readonly (TaskLimit | RateLimit)[]>;

/** Merges JSON options with a type's declaration. Returns a spec, or why there is none, or undefined without a declaration. */
export type Declare = (type: string, options: string) => TaskWish | string | undefined;

/** Returns the task with the limits that apply now. A limit whose key is no longer declared stays as it was stored. */
export function withDeclaredLimits(task: Task, published: DeclaredLimits | undefined): Task {
  const { declaredLimits: gates, limit, rateLimit, limits } = task;
  if (gates === null) return task;
  const declared = published?.get(task.type);
  if (declared === undefined) return task;
  const current = <Limit extends TaskLimit | RateLimit>(stored: Limit): Limit => {
    const gate = gateOf(stored);
    if (!gates.includes(gate)) return stored;
    return (declared.find((each) => gateOf(each) === gate) as Limit | undefined) ?? stored;
  };
  return {
    ...task,
    limit: limit === null ? null : current(limit),
    rateLimit: rateLimit === null ? null : current(rateLimit),
    limits: limits === null ? null : limits.map(current),
  };
}
