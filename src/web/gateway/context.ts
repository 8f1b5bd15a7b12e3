/** What the parts of one gateway share. */
import { InvalidOptionError } from "../../base/errors.js";
import type { Clock } from "../../base/time/clock.js";
import type { ActorFeed } from "./actor-feed.js";
import type { GatewaySettings } from "./options.js";
import { Rejection } from "./rejection.js";
import type { Reporter } from "./reporter.js";
import type { ServedKind, Visitor } from "./served-kind.js";

export interface GatewayContext {
  readonly settings: GatewaySettings;
  readonly clock: Clock;
  readonly random: () => number;
  readonly reporter: Reporter;
  readonly kinds: ReadonlyMap<string, ServedKind>;
  /** Returns the feed that all readers of an actor share. */
  feedOf(kind: ServedKind, id: string): ActorFeed;
}

/** @throws Rejection, or what the user's functions throw */
export async function identify({ authenticate, userId }: GatewaySettings, request: Request): Promise<Visitor> {
  const user = await authenticate(request);
  if (!user) throw new Rejection("UNAUTHENTICATED");
  const id = userId(user);
  const isValid = (typeof id === "string" && id !== "") || typeof id === "bigint" || Number.isFinite(id);
  if (isValid) return { user, userId: String(id) };
  const rule = "a function that returns a string, unless authenticate returns a string or an object with an id";
  throw new InvalidOptionError("userId", undefined, rule, "got no id for a user");
}
