/** The rooms that this replica's own actors are in, and the delivery of broadcasts and gaps to them. */
import { textOf, toError } from "../../../base/mishaps.js";
import { afterYield, mustYield } from "../../../base/time/yielding.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import type { LiveActor } from "../live-actor.js";
import { addressOf } from "../messages.js";
import { BroadcastEvent } from "./broadcast-event.js";
import type { Broadcast, Membership } from "./feed-items.js";

/** Beyond this, deliveries no longer yield, so that slow members hold up the feeds instead of filling the memory. */
const DELIVERIES_MAX = 1_000;

interface Delivery {
  /** Each step serves one member. */
  readonly steps: Iterator<void>;
  onDone?: () => void;
}

export class LocalMembers {
  readonly #core: NodeCore;
  readonly #byRoom = new Map<string, Map<LiveActor, Membership>>();
  readonly #byActor = new Map<LiveActor, Set<string>>();
  /** Oldest first. */
  readonly #deliveries: Delivery[] = [];
  #isYielding = false;

  constructor(core: NodeCore) {
    this.#core = core;
  }

  roomsOf(actor: LiveActor): ReadonlySet<string> {
    return this.#byActor.get(actor) ?? new Set();
  }

  *all(): Iterable<Membership> {
    for (const members of this.#byRoom.values()) yield* members.values();
  }

  set(actor: LiveActor, membership: Membership): void {
    const { room } = membership;
    this.#byRoom.set(room, (this.#byRoom.get(room) ?? new Map<LiveActor, Membership>()).set(actor, membership));
    this.#byActor.set(actor, (this.#byActor.get(actor) ?? new Set<string>()).add(room));
  }

  /** Returns whether the actor was in the room. */
  delete(actor: LiveActor, room: string): boolean {
    const rooms = this.#byActor.get(actor);
    const members = this.#byRoom.get(room);
    if (rooms === undefined || members?.has(actor) !== true) return false;
    rooms.delete(room);
    members.delete(actor);
    if (rooms.size === 0) this.#byActor.delete(actor);
    if (members.size === 0) this.#byRoom.delete(room);
    return true;
  }

  /** Returns a promise if slow members have made it yield. Later broadcasts and gaps then wait behind this one. */
  deliver(broadcast: Broadcast, ofSender?: BroadcastEvent): Promise<void> | undefined {
    return this.#add(this.#broadcast(broadcast, ofSender));
  }

  /** Tells every member that it may have missed broadcasts of this replica. */
  reportGap(replica: string): void {
    if (this.#byRoom.size > 0) void this.#add(this.#gap(replica));
  }

  #add(steps: Iterator<void>): Promise<void> | undefined {
    const delivery: Delivery = { steps };
    this.#deliveries.push(delivery);
    if (!this.#isYielding || this.#deliveries.length > DELIVERIES_MAX) this.#serve();
    return this.#deliveries.length === 0 ? undefined : new Promise((resolve) => (delivery.onDone = resolve));
  }

  /** Serves at least one member. */
  #serve(): void {
    const deliveries = this.#deliveries;
    const { clock } = this.#core.options;
    for (let isFirst = true; deliveries.length > 0; isFirst = false) {
      if (mustYield(clock) && !isFirst && deliveries.length <= DELIVERIES_MAX) return this.#serveLater();
      // A generator that throws is done at its next step.
      if (deliveries[0]?.steps.next().done === true) deliveries.shift()?.onDone?.();
    }
  }

  #serveLater(): void {
    if (this.#isYielding) return;
    this.#isYielding = true;
    afterYield("event", () => {
      this.#isYielding = false;
      this.#serve();
    });
  }

  /** A member whose schema rejects the event gets a gap instead. The sender may have a newer schema, or none. */
  *#broadcast({ room, event, except }: Broadcast, ofSender?: BroadcastEvent): Iterator<void> {
    const members = this.#byRoom.get(room);
    if (members === undefined) return;
    const { kind, id: name } = addressOf(room);
    const shared = ofSender ?? new BroadcastEvent(event, this.#core.options.clock);
    let isLogged = false;
    const onRejected = (error: unknown): void => {
      if (isLogged) return;
      isLogged = true;
      logLostBroadcast(this.#core, kind, error);
      this.#countGap(kind);
    };
    for (const actor of members.keys()) {
      if (actor.id !== except) yield actor.receiveBroadcast(name, shared.validatedFor(actor.definition), onRejected);
    }
  }

  *#gap(replica: string): Iterator<void> {
    const { log, path } = this.#core;
    log.warn({ event: "live.roomGap", path, replica }, `broadcasts of ${replica} may be lost, so members get room.gap`);
    for (const [room, members] of this.#byRoom) {
      const { kind, id: name } = addressOf(room);
      this.#countGap(kind);
      for (const actor of members.keys()) yield actor.receiveGap(name);
    }
  }

  #countGap(kind: string): void {
    const { path, options } = this.#core;
    options.telemetry?.sample({ kind: "liveGap", name: kind, path, detail: "", value: 1 });
  }
}

export function logLostBroadcast({ log, path }: NodeCore, kind: string, error: unknown): void {
  log.warn(
    { event: "live.broadcastLost", path, kind, err: toError(error) },
    `a broadcast to a room was given up: ${textOf(error)}`,
  );
}
