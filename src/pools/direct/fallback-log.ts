/** Tells the log why calls to a direct group go through the tree. */
import type { NodeCore } from "../../tree/node/core/core.js";
import type { FallbackReason } from "../../tree/node/options/activity.js";

const EXPLANATIONS: Readonly<Record<FallbackReason, readonly [level: "debug" | "info" | "warn", text: string]>> = {
  noTicket: ["debug", "there is no valid ticket"],
  connecting: ["debug", "the first session is being opened"],
  commandId: ["info", "only the tree deduplicates calls with a commandId"],
  minSyncVersion: ["info", "only the tree can wait for a minSyncVersion"],
  noMember: ["info", "no member can take it"],
  rejected: ["info", "the members that were tried rejected it"],
  plainMember: ["info", "a member is a plain child, which takes no direct calls"],
  authorizeNotCached: ["warn", "an authorize rule on the way has no authorizeCacheMs"],
  noSession: ["warn", "members do not answer directly, and may have ended or stalled"],
};

const BLOCKED = "members answer through the tree, but never directly: if you use NATS, check the NATS permissions";

/** Warns of members that run and are out of direct reach. Silence alone does not show that: they may be dead. */
export function logBlockedRoute(core: NodeCore, about: { readonly target: string; readonly name: string }): void {
  logFallback(core, { ...about, reason: "noSession" }, BLOCKED);
}

/** `denial` is what the node said that rejected the ticket request; empty if none did. */
export function logFallback(
  { log, path }: NodeCore,
  about: { readonly target: string; readonly name: string; readonly reason: FallbackReason },
  denial: string,
): void {
  const [level, text] = EXPLANATIONS[about.reason];
  const message = `a call of ${about.name} to ${about.target} goes through the tree: ${denial || text}`;
  const fields = { event: "route.fallback", path, ...about };
  if (level === "warn") log.warn(fields, message);
  else if (level === "info") log.info(fields, message);
  else log.debug(fields, message);
}
