/** The rooms that this replica's own actors are in, and the delivery of broadcasts and gaps to them. */
import { textOf, toError } from "../../../base/mishaps.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import type { LiveActor } from "../live-actor.js";
import { addressOf } from "../messages.js";
import { BroadcastEvent } from "./broadcast-event.js";
import type { Broadcast, Membership } from "./feed-items.js";

export class LocalMembers {
  readonly #core: NodeCore;
  readonly #byRoom = new Map<string, Map<LiveActor, Membership>>();
  readonly #byActor = new Map<LiveActor, Set<string>>();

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

  /** A member whose schema rejects the event gets a gap instead. The sender may have a newer schema, or none. */
  deliver({ room, event, except }: Broadcast, ofSender?: BroadcastEvent): void {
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
      if (actor.id !== except) actor.receiveBroadcast(name, shared.validatedFor(actor.definition), onRejected);
    }
  }

  /** Tells every member that it may have missed broadcasts of this replica. */
  reportGap(replica: string): void {
    const { log, path } = this.#core;
    if (this.#byRoom.size === 0) return;
    log.warn({ event: "live.roomGap", path, replica }, `broadcasts of ${replica} may be lost, so members get room.gap`);
    for (const [room, members] of this.#byRoom) {
      const { kind, id: name } = addressOf(room);
      this.#countGap(kind);
      for (const actor of members.keys()) actor.receiveGap(name);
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
