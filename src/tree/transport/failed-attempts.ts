/**
 * Ends the first connection once every known server has failed, and chooses the error to report.
 *
 * The NATS client forgets a server that has failed, but each server of a cluster announces its peers before it checks the
 * credentials. So the client would dial them in turn for ever. It also reports only the last error, which may be that of a
 * server that is down.
 */
import { propertyOf } from "../../base/mishaps.js";
import { isTlsError } from "./unreachable.js";

export interface Address {
  readonly hostname: string;
  readonly port: number;
  /** The name that the server's certificate must have; empty for `hostname`. */
  readonly tlsName?: string;
}

export class FailedAttempts {
  readonly #errors = new Map<string, Error>();

  add(address: Address, error: Error): void {
    if (!this.#errors.has(keyOf(address))) this.#errors.set(keyOf(address), error);
  }

  errorAt(address: Address): Error | undefined {
    return this.#errors.get(keyOf(address));
  }

  /** Rejected credentials come first: a certificate may fail only at an address that the cluster has announced. */
  get rejection(): Error | undefined {
    const errors = Array.from(this.#errors.values());
    return errors.find(isCredentialsError) ?? errors.find(isTlsError);
  }
}

function keyOf({ hostname, port, tlsName = "" }: Address): string {
  return `${hostname}:${port} ${tlsName}`;
}

function isCredentialsError(error: Error): boolean {
  const name = propertyOf(error, "name");
  return name === "AuthorizationError" || name === "UserAuthenticationExpiredError";
}
