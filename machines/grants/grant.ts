/**
 * What a parent lets a confined child use outside the child's own subtree.
 *
 * A _scope_ is a confined child with its grant. It covers the child's whole subtree. A request from below several
 * confining parents has one scope for each, and must pass them all.
 */
import type { Refusal } from "../state/log-machine.js";
import type { Grant } from "../node/grant.js";

export const GRANT_LISTS = ["owns", "reads", "creates", "works", "calls", "requests"] as const;

export type GrantList = (typeof GRANT_LISTS)[number];

export interface ResolvedGrant extends Required<Grant> {
  /** The grant is empty because `confine` has thrown, or has returned an invalid one. */
  readonly hasFailed?: true;
}

export interface Scope {
  readonly path: string;
  readonly grant: ResolvedGrant;
}

export const EMPTY_GRANT: Required<Grant> = {
  owns: [],
  reads: [],
  creates: [],
  works: [],
  calls: [],
  requests: [],
  itemsMax: 1_000,
  bytesMax: 1_048_576,
  callsMax: 32,
};

/** A child chooses the names, and they end up in its parent's log. */
const QUOTED_LENGTH_MAX = 120;

export function isGranted(patterns: readonly string[], name: string): boolean {
  return patterns.includes(name) || isPrefixGranted(patterns, name);
}

/** Whether every name that begins with `prefix` is granted. */
export function isPrefixGranted(patterns: readonly string[], prefix: string): boolean {
  return patterns.some((pattern) => pattern.endsWith("*") && prefix.startsWith(pattern.slice(0, -1)));
}

/** Whether `path` is that of the scope's child, or lies below it. */
export function isInside(scope: Pick<Scope, "path">, path: unknown): boolean {
  return typeof path === "string" && (path === scope.path || path.startsWith(`${scope.path}.`));
}

/** Returns null if the list grants the name. `action` completes "may not", as in "take the lock". */
export function refuseUnlisted(scope: Scope, list: GrantList, action: string, name: string): Refusal | null {
  return isGranted(scope.grant[list], name) ? null : notListed(scope, list, action, name);
}

export function notListed({ path, grant }: Scope, list: GrantList, action: string, name: string): Refusal {
  const advice = grant.hasFailed
    ? `${optionOf(path)} has failed, so nothing is granted; see user.failed in the log of ${parentOf(path)}`
    : `add that to ${list} in ${optionOf(path)}`;
  const message = `${path} may not ${action} ${quoted(name)}: ${advice}`;
  return { code: "FORBIDDEN", message, details: { path, grant: list } };
}

/** A rejection that no entry in a list would lift. */
export function forbidden({ path }: Pick<Scope, "path">, action: string, reason: string): Refusal {
  const message = `${path} may not ${action}, because ${optionOf(path)} confines it: ${reason}`;
  return { code: "FORBIDDEN", message, details: { path } };
}

/** `items` is a plural, such as "locks". */
export function quotaExceeded({ path, grant }: Scope, limit: "itemsMax" | "bytesMax", items: string): Refusal {
  const amount = limit === "itemsMax" ? `${grant.itemsMax} ${items}` : `${grant.bytesMax} bytes of ${items}`;
  const message = `${path} may not have more than ${amount}: have fewer, or raise ${limit} in ${optionOf(path)}`;
  return { code: "QUOTA_EXCEEDED", message, details: { path, grant: limit, max: grant[limit] } };
}

export function quoted(name: unknown): string {
  const text = String(name);
  return JSON.stringify(text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX)}…` : text);
}

function optionOf(child: string): string {
  return `the option confine of ${parentOf(child)}`;
}

function parentOf(child: string): string {
  return child.slice(0, child.lastIndexOf("."));
}
