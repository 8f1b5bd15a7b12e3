/**
 * Finds the steps to whose end another step has reacted. A refund after a charge that timed out is such a reaction: if
 * the charge then kept its idempotency key, its provider would report a success and take no money.
 *
 * A _reaction_ is an attempt that ran because of how an earlier step ended. An attempt's _token_ is the version of the
 * run at which it started, so a later attempt has a higher one. Here, 0 means that there is no attempt.
 *
 * A _mapped_ step runs once for each item of a list. It is the `group` of those runs, which are its _elements_. Two mapped
 * steps can be chained item by item. The earlier step or element is then the `lead` of the later one.
 */
import type { Step } from "./step.js";
import type { Steps } from "./steps.js";

/** Returns, for each step, the token of the latest attempt that its end has led to, directly or through other steps. */
export function latestReactions(steps: Steps): ReadonlyMap<Step, number> {
  const latest = new Map<Step, number>();
  // A step needs the results of its successors, and an element that of its group. So those are visited first.
  const lastFirst = [...steps.byId.values()].toReversed();
  const declared = lastFirst.filter(({ group }) => group === null);
  for (const step of [...declared, ...lastFirst.filter(({ group }) => group !== null)]) {
    let token = step.group === null ? 0 : (latest.get(step.group) ?? 0);
    for (const next of step.successors) {
      if (runsRegardless(next, step)) continue;
      // In a chain, an element reacts only to its own lead, not to the whole group.
      const own = next.isGroup && next.lead === step ? 0 : latestAttemptOf(next);
      token = Math.max(token, own, latest.get(next) ?? 0);
    }
    latest.set(step, token);
  }
  return latest;
}

/** Whether a successor has run for another reason than the end of this dependency. `countsAs` is how a step ended. */
function runsRegardless({ definition: { trigger }, countsAs }: Step, dependency: Step): boolean {
  if (trigger === "always") return true;
  return trigger === "one_success" && countsAs === "completed" && dependency.countsAs !== "completed";
}

/** Returns the token of the latest attempt of a step or its elements. A skip counts only if an operator (`by`) made it. */
export function latestAttemptOf({ mapping, record: { status, token, by } }: Step): number {
  if (mapping !== null) return mapping.members.reduce((max, member) => Math.max(max, latestAttemptOf(member)), 0);
  return status === "skipped" && by === undefined ? 0 : (token ?? 0);
}
