import { createHash } from "node:crypto";

/** Returns a short hash of the data, by which two processes can tell that they have the same without sending it. */
export function digestOf(data: string | Uint8Array): string {
  return createHash("sha256").update(data).digest("base64url").slice(0, 16);
}
