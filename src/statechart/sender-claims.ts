/**
 * Nodes call on behalf of their actors, and replicas on behalf of their descendants, so a call's caller may not be the
 * machine that sent its event. A _claim_ names that machine: a node's path, or an actor's `kind/id`. The operators' tools
 * claim the person instead, by an `operatorName`.
 *
 * Any caller can write a claim. So it is only shown to operators, and no decision may depend on it.
 */
import { isOperatorName } from "../tree/protocol/machine-events.js";
import { isPath, pathBelow } from "../tree/protocol/path.js";
import { surroundingsOf } from "./host.js";
import { type Sender, senderOf } from "./steps/step-marks.js";

/** A kind's name, a slash and an id. */
const ACTOR_NAME = /^[A-Za-z][\w-]{0,31}\/./s;
const ACTOR_NAME_LENGTH_MAX = 32 + 1 + 1_024;
const FIELD_BYTES = 16;
const ESCAPED_IN_JSON = /["\\\p{Cc}]/u;

/** Returns undefined for a system that is no live or durable actor's. */
export function actorNameOf(system: object): string | undefined {
  const { actor } = surroundingsOf(system);
  return actor && `${actor.kind}/${actor.id}`;
}

/** The most that a claim adds to a message. A header counts three bytes a character, after it was escaped twice. */
export function claimBytesOf(claim: string | undefined): number {
  if (claim === undefined) return 0;
  const escapedLength = ESCAPED_IN_JSON.test(claim) ? 7 * claim.length : claim.length;
  return FIELD_BYTES + 3 * escapedLength;
}

/** Leaves out a claim that might make its event too large to be sent. */
export function fittingClaim(claim: string | undefined, freeBytes: number): string | undefined {
  return claimBytesOf(claim) <= freeBytes ? claim : undefined;
}

/** Returns the sender of a call's event: the caller itself without a claim, and null for a claim that cannot be true. */
export function claimedSender(claim: unknown, caller: Sender | null): Sender | null {
  if (claim === undefined) return caller;
  if (isOperatorName(claim)) return senderOf(claim.toWellFormed());
  const isInCaller = caller !== null && isPath(claim) && pathBelow(caller.name, claim) !== null;
  return isInCaller ? senderOf(claim, { isMachine: true }) : claimedActor(claim);
}

/** Returns null unless the claim names an actor. */
export function claimedActor(claim: unknown): Sender | null {
  if (typeof claim !== "string" || claim.length > ACTOR_NAME_LENGTH_MAX) return null;
  return ACTOR_NAME.test(claim) && claim.isWellFormed() ? senderOf(claim, { isMachine: true }) : null;
}
