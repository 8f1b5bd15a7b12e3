/**
 * Issues and verifies tickets: an HMAC of group, caller, operation and expiry.
 *
 * DT1. A ticket is valid for one group, one caller and one operation, until a time on its issuer's clock.
 * DT2. The key leaves the issuer only in INIT.open, and is never logged or recorded.
 */
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { LIFETIME_HEADER, OPERATION_HEADER, type TicketGrant } from "../../tree/protocol/direct.js";
import type { Meta, Ticket } from "../../tree/protocol/messages.js";
import type { PeerClock } from "../../tree/session/peer-clock.js";
import { randomId } from "../../base/time/clock.js";
import type { NodeCore } from "../../tree/node/core/core.js";

const KEY_BYTES = 32;

function sign(key: Uint8Array, group: string, caller: string, name: string, expiresAtMs: number): Uint8Array {
  // Only the name can contain a space, and it comes last.
  return createHmac("sha256", key).update(`${group} ${caller} ${expiresAtMs} ${name}`).digest(); // DT1
}

/** The operation that a ticket request asks for. */
export function requestedOperation(meta: Meta | null): string {
  return meta?.[OPERATION_HEADER] ?? "";
}

export class TicketIssuer {
  /** Tells callers which members can verify a ticket. */
  readonly id: string;
  readonly key: Uint8Array = randomBytes(KEY_BYTES); // DT2
  readonly #core: NodeCore;
  readonly #group: string;

  constructor(core: NodeCore, group: string) {
    this.id = randomId(core.options.random, 12);
    this.#core = core;
    this.#group = group;
  }

  /** Answers a ticket request with these headers, which every node on the way has allowed. */
  issue(
    caller: string,
    meta: Meta | null,
    ticketMs: number,
    name = requestedOperation(meta),
  ): Pick<TicketGrant, "expiresAtMs" | "signature" | "lifetimeMs"> {
    const allowedMs = Number(meta?.[LIFETIME_HEADER]);
    const lifetimeMs = Math.floor(allowedMs >= 1 ? Math.min(allowedMs, ticketMs) : ticketMs);
    const expiresAtMs = Math.max(0, Math.floor(this.#core.now())) + lifetimeMs;
    const signature = sign(this.key, this.#group, caller, name, expiresAtMs);
    return { expiresAtMs, signature, lifetimeMs };
  }
}

/** A key, and the clock of the issuer that holds it. */
export interface TicketKey {
  readonly secret: Uint8Array;
  readonly clock: Pick<PeerClock, "at">;
}

/** A ticket whose signature was verified. */
export interface VerifiedTicket {
  readonly expiresAtMs: number;
  readonly clock: TicketKey["clock"];
}

export function isExpired({ expiresAtMs, clock }: VerifiedTicket, nowMs: number): boolean {
  return clock.at(nowMs) >= expiresAtMs;
}

/** Holds the issuer's current key and the one before it, so that tickets outlast a restart of the issuer. */
export class TicketVerifier {
  readonly #group: string;
  #keys: readonly TicketKey[] = [];

  constructor(group: string) {
    this.#group = group;
  }

  add({ secret, clock }: TicketKey): void {
    const previous = this.#keys.filter((key) => Buffer.compare(key.secret, secret) !== 0).slice(0, 1);
    // A decoded field is a view of its whole frame.
    this.#keys = [{ secret: new Uint8Array(secret), clock }, ...previous];
  }

  /** Null if the ticket is forged, or was issued for another group, caller or operation. */
  verify(caller: string, { name, expiresAtMs, signature }: Ticket): VerifiedTicket | null {
    const key = this.#keys.find(({ secret }) => {
      const expected = sign(secret, this.#group, caller, name, expiresAtMs);
      return expected.length === signature.length && timingSafeEqual(expected, signature);
    });
    return key === undefined ? null : { expiresAtMs, clock: key.clock };
  }
}
