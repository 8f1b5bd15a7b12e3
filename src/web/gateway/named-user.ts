/**
 * Keeps what a page has asked for one user from being done for the next. Each answer names its user by a digest of the
 * user's id, and the page returns that digest with whatever has waited. The digest grants nothing.
 *
 * GW12. An event or a request to create that names a user is never carried out for another user.
 */
import { digestOf } from "../../base/digest.js";
import type { ActorTarget, WatchRequest, WatchTarget } from "../browser/wire.js";
import type { Visitor } from "./served-kind.js";

/** The id may be private, like an address. The prefix keeps the digest from matching that id's hash elsewhere. */
export function nameOf({ userId }: Visitor): string {
  return digestOf(`fractal-tree gateway user ${userId}`);
}

export function isForAnother({ user }: ActorTarget, name: string): boolean {
  return user !== undefined && user !== name;
}

/** Takes out of a request what the page has kept for another user. */
export function watchFor(watch: WatchRequest, name: string): WatchRequest {
  return { ...watch, actors: watch.actors.map((target) => (isForAnother(target, name) ? unshown(target) : target)) };
}

/** The page drops its view when it reads the answer's name. */
function unshown(target: WatchTarget): WatchTarget {
  return { ...target, create: false, digest: undefined, seen: null, after: target.seen ?? target.after }; // GW12
}
