/**
 * A deletion stores a second key beside its idempotency key. It tells a repeated deletion, which must spare the actor's
 * successor, from a deletion under a key that another call has used. The derivation is part of the stored format.
 */
import { createHash } from "node:crypto";

export function deletionKey(key: string): string {
  return `~deleted.${createHash("sha256").update(key).digest("base64url")}`;
}
