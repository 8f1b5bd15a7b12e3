/**
 * Keeps the session between a supervisor and a child in its own thread away from their server, where each hop would be
 * encoded, sent and acknowledged. Such a _local session_ has the same messages, and works as on `memoryTransport`.
 *
 * LOS1. Both nodes have the same clock and the same transport, which is one of the library's own, and shares no
 *       connection with the user.
 * LOS2. The parent chooses: a session is local if its offer has come this way.
 * LOS3. Both nodes still listen at the server, and send their probes and announcements there. So processes that
 *       compete for a path meet as they do without local sessions, and no child starts during an outage. One that crashes
 *       for want of the network would otherwise use up its supervisor's restarts. A replica's children do start,
 *       because `subtree-transport.ts` delivers their announcements.
 */
import type { Clock } from "../../../base/time/clock.js";
import { memoryTransport } from "../../transport/memory.js";
import { isOwn } from "../../transport/own-transports.js";
import type { Transport } from "../../transport/transport.js";
import { SignTimers } from "./sign-timers.js";

export class LocalSessions {
  readonly signTimers: SignTimers;
  /** One of the nodes has had an `onOrphaned` with which calls wait in an outage (LSC7). */
  mayHoldCalls = false;
  /** Carries their frames. */
  readonly broker: Required<Pick<Transport, "route" | "collect">>;

  constructor(clock: Clock) {
    // Senders check sizes against the server's limit, which can change.
    this.broker = memoryTransport({ clock, maxPayloadBytes: Number.MAX_SAFE_INTEGER }) as Required<Transport>;
    this.signTimers = new SignTimers(clock);
  }
}

const byTransport = new WeakMap<Transport, WeakMap<Clock, LocalSessions>>();

/** Null for a user's transport (LOS1), and for one that never leaves the thread. */
export function localSessionsOf(transport: Transport, clock: Clock): LocalSessions | null {
  if (transport.locals !== undefined || !isOwn(transport)) return null;
  const byClock = byTransport.get(transport) ?? new WeakMap<Clock, LocalSessions>();
  const sessions = byClock.get(clock) ?? new LocalSessions(clock);
  byClock.set(clock, sessions);
  byTransport.set(transport, byClock);
  return sessions;
}
