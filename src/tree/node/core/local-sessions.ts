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
import { lastToken, parentPath } from "../../protocol/path.js";
import { memoryTransport } from "../../transport/memory.js";
import { isOwn } from "../../transport/own-transports.js";
import type { LetterListener, Route, Subscription, Transport } from "../../transport/transport.js";
import { SignTimers } from "./sign-timers.js";

/** A running node. */
export interface LocalNode {
  readonly core: { readonly path: string; readonly boot: string };
  readonly owned: { owns(id: string): boolean };
  readonly children: { listenLocally(): void };
}

export class LocalSessions {
  readonly signTimers: SignTimers;
  readonly #broker: Required<Pick<Transport, "route" | "collect">>;
  readonly #byPath = new Map<string, LocalNode>();
  /** By the boot id of each running node: whether its supervisor was here at its start. */
  readonly #isSupervised = new Map<string, boolean>();

  constructor(clock: Clock) {
    // Senders check sizes against the server's limit, which can change.
    this.#broker = memoryTransport({ clock, maxPayloadBytes: Number.MAX_SAFE_INTEGER }) as Required<Transport>;
    this.signTimers = new SignTimers(clock);
  }

  /** Call it before the node listens. */
  add(node: LocalNode): void {
    const { path, boot } = node.core;
    const supervisor = this.#supervisorOf(path);
    supervisor?.children.listenLocally();
    this.#isSupervised.set(boot, supervisor !== undefined);
    this.#byPath.set(path, node);
  }

  delete(node: LocalNode): void {
    const { path, boot } = node.core;
    this.#isSupervised.delete(boot);
    if (this.#byPath.get(path) === node) this.#byPath.delete(path);
  }

  has(boot: string): boolean {
    return this.#isSupervised.has(boot);
  }

  /** Whether that node runs, and listens here to its parent. */
  hasChild(boot: string): boolean {
    return this.#isSupervised.get(boot) === true;
  }

  #supervisorOf(path: string): LocalNode | undefined {
    const parent = this.#byPath.get(parentPath(path) ?? "");
    return parent?.owned.owns(lastToken(path)) === true ? parent : undefined;
  }

  route(subject: string): Route {
    return this.#broker.route(subject);
  }

  listen(subject: string, listener: LetterListener): Subscription {
    return this.#broker.collect(subject, listener);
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
