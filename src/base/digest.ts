import { createHash } from "node:crypto";

/** Returns a short hash of the text, by which two processes can tell that they have the same data without sending it. */
export function digestOf(text: string): string {
  return createHash("sha256").update(text).digest("base64url").slice(0, 16);
}
