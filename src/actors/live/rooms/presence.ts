/** Who is in which room, in all replicas. A change takes constant time; a room is sorted when it is read. */
import { ownCopy } from "../../../base/own-copy.js";
import { decodePayload } from "../../../tree/protocol/payloads/payload.js";
import { compareIds } from "../../state/names.js";
import type { RoomMember } from "../api.js";
import { keyOf, type RoomSize } from "../messages.js";
import { type Membership, membershipBytes } from "./feed-items.js";
import type { LiveMemory } from "../../../node-api/replica-context.js";

interface Entry {
  /** The boot id of the member's replica. */
  readonly boot: string;
  readonly startedAtMs: number;
  readonly member: RoomMember;
  readonly bytes: number;
}

interface RoomTable {
  /** By id, the newest start first. An id has several entries while it is being replaced. */
  readonly entries: Map<string, readonly Entry[]>;
  sorted: readonly RoomMember[] | null;
}

/** What a member takes beside its content. */
const ENTRY_BYTES = 768;
const NO_MEMBERS: readonly RoomMember[] = [];

export class Presence {
  readonly #memory: LiveMemory;
  readonly #rooms = new Map<string, RoomTable>();
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(memory: LiveMemory) {
    this.#memory = memory;
  }

  get isEmpty(): boolean {
    return this.#rooms.size === 0;
  }

  /** By id. Returns the same array until the room changes. */
  members(room: string): readonly RoomMember[] {
    const table = this.#rooms.get(room);
    if (table === undefined) return NO_MEMBERS;
    table.sorted ??= Array.from(table.entries.values(), ([newest]) => (newest as Entry).member).toSorted((a, b) =>
      compareIds(a.id, b.id),
    );
    return table.sorted;
  }

  /** The rooms of one kind that have members, unsorted. */
  *sizes(kind: string): Iterable<RoomSize> {
    const prefix = keyOf({ kind, id: "" });
    for (const [key, { entries }] of this.#rooms)
      if (key.startsWith(prefix)) yield { room: key.slice(prefix.length), members: entries.size };
  }

  set(boot: string, membership: Membership): void {
    const { room, id, startedAtMs } = membership;
    // Binary values in the copy do not keep a whole message alive.
    const member = Object.freeze({ id, meta: decodePayload(new Uint8Array(membership.meta), "meta") });
    this.#update(boot, room, id, { boot, startedAtMs, member, bytes: ENTRY_BYTES + 2 * membershipBytes(membership) });
  }

  delete(boot: string, room: string, id: string): void {
    this.#update(boot, room, id, null);
  }

  /** Replaces all members of one replica. */
  replace(boot: string, members: readonly Membership[]): void {
    for (const [room, table] of this.#rooms) {
      for (const [id, entries] of table.entries)
        if (entries.some((entry) => entry.boot === boot)) this.delete(boot, room, id);
    }
    for (const member of members) this.set(boot, member);
  }

  /** Calls back once, at the room's next change. Returns the function that ends the wait. */
  onNextChange(room: string, callback: () => void): () => void {
    const callbacks = this.#waiting.get(room) ?? new Set();
    this.#waiting.set(room, callbacks.add(callback));
    return () => {
      callbacks.delete(callback);
      if (this.#waiting.get(room)?.size === 0) this.#waiting.delete(room);
    };
  }

  #update(boot: string, room: string, id: string, entry: Entry | null): void {
    const table: RoomTable = this.#rooms.get(room) ?? { entries: new Map(), sorted: null };
    const before = table.entries.get(id) ?? [];
    const replaced = before.find((each) => each.boot === boot);
    const after = before.filter((each) => each !== replaced).concat(entry ?? []);
    this.#memory.add((entry?.bytes ?? 0) - (replaced?.bytes ?? 0));
    table.sorted = null;
    if (after.length === 0) table.entries.delete(id);
    else table.entries.set(id, after.toSorted(newestFirst));
    if (table.entries.size === 0) this.#rooms.delete(room);
    else this.#rooms.set(room, table);
    for (const callback of this.#waiting.get(room) ?? []) callback();
    this.#waiting.delete(room);
  }
}

/** Returns the member with a `meta` that its reader may change. A member without an object there is frozen, and shared. */
export function readersCopy(member: RoomMember): RoomMember {
  const { id, meta } = member;
  return typeof meta === "object" && meta !== null ? Object.freeze({ id, meta: ownCopy(meta) }) : member;
}

function newestFirst(a: Entry, b: Entry): number {
  return b.startedAtMs - a.startedAtMs || compareIds(a.boot, b.boot);
}
