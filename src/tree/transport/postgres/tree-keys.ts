/**
 * Derives a tree's channel names and encryption keys from its secret. PostgreSQL has no access control for `LISTEN` and
 * `NOTIFY`, so without a secret every role of the database could read and forge the tree's messages.
 */
import { createHash, createHmac } from "node:crypto";
import { InvalidOptionError } from "../../../base/errors.js";

const SECRET_LENGTH_MIN = 16;

/** @throws InvalidOptionError, which does not contain the value */
export function assertSecret(secret: unknown): void {
  if (typeof secret === "string" && secret.length >= SECRET_LENGTH_MIN) return;
  const rule = `a random string of at least ${SECRET_LENGTH_MIN} characters that all processes of the tree share`;
  const problem = typeof secret === "string" ? "got a shorter one" : `got ${typeof secret}`;
  throw new InvalidOptionError("secret", typeof secret, rule, problem);
}

export class TreeKeys {
  /** The channel on which all transports with this secret listen. */
  readonly sharedChannel: string;
  /** The channel that does not depend on the secret. It carries no messages: see `mismatches.ts`. */
  readonly publicChannel: string;
  readonly #root: Buffer;

  constructor(secret: string, namespace: string, tree: string) {
    const name = `${namespace}.${tree}`;
    this.#root = createHmac("sha256", secret).update(name).digest();
    this.sharedChannel = channelName(this.#derive("channel"));
    this.publicChannel = channelName(createHash("sha256").update(name).digest());
  }

  /** The channel on which only the transport with this id listens. */
  channelOf(id: string): string {
    return `${this.sharedChannel}_${id}`;
  }

  /** The AES-256 key of one sender. A sender begins a new generation before a key has encrypted too much. */
  keyOf(sender: string, generation: number): Buffer {
    return this.#derive(`key ${sender} ${generation}`);
  }

  #derive(purpose: string): Buffer {
    return createHmac("sha256", this.#root).update(purpose).digest();
  }
}

/** A channel's name has at most 63 bytes, and must leave room for a transport's id. */
function channelName(digest: Buffer): string {
  return `ft_${digest.toString("hex", 0, 16)}`;
}
