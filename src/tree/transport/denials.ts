/** Remembers which subjects a server has lately denied to a transport, so that a node can name that as the cause of a silence. */
import type { PermissionDeniedError } from "../../base/errors.js";
import { realClock } from "../../base/time/real-clock.js";
import type { Transport } from "./transport.js";

/** The server does not say when it allows a subject again. Announcements and subscriptions are repeated within 5 s. */
const VALID_MS = 12_000;
const SUBJECTS_MAX = 1_000;

export class Denials {
  readonly #bySubject = new Map<string, { readonly error: PermissionDeniedError; readonly atMs: number }>();

  add(error: PermissionDeniedError): void {
    if (this.#bySubject.size >= SUBJECTS_MAX) this.#bySubject.clear();
    this.#bySubject.set(error.subject, { error, atMs: realClock.now() });
  }

  of(subject: string): PermissionDeniedError | undefined {
    const denial = this.#bySubject.get(subject);
    return denial !== undefined && realClock.now() - denial.atMs < VALID_MS ? denial.error : undefined;
  }
}

const byTransport = new WeakMap<Transport, Denials>();

/** Undefined for a transport whose server has no permissions by subject. */
export function denialsOf(transport: Transport): Denials | undefined {
  return byTransport.get(transport);
}

export function setDenials(transport: Transport, denials: Denials | undefined): void {
  if (denials !== undefined) byTransport.set(transport, denials);
}
