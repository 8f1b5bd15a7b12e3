/** A room's `watch`. It compares two lists when its reader asks, so a slow reader buffers nothing and a join costs it nothing. */
import { isDeepStrictEqual } from "node:util";
import { whenAborted } from "../../../base/async/abort.js";
import { sleep } from "../../../base/async/sleep.js";
import type { Clock } from "../../../base/time/clock.js";
import type { RoomChange, RoomMember } from "../api.js";
import { type Presence, readersCopy } from "./presence.js";
import type { Rooms } from "./rooms.js";

const INTERVAL_MS = 100;

/** The latest difference from each list, which the watches of one room share. */
const differences = new WeakMap<readonly RoomMember[], WeakRef<RoomChange>>();

export async function* presenceChanges(
  { presence, local }: Pick<Rooms, "presence" | "local">,
  room: string,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<RoomChange, void> {
  let last: readonly RoomMember[] | null = null;
  const copy = memberCopier();
  while (!signal.aborted) {
    const members = presence.members(room);
    if (local.delivered !== null) await local.delivered; // RMS3
    const { joined, left } = sharedDifference(last ?? [], members);
    if (last === null || joined.length + left.length > 0)
      yield { members: members.map(copy), joined: joined.map(copy), left: left.map(copy) };
    const nextAtMs = clock.now() + INTERVAL_MS;
    last = members;
    if (presence.members(room) === last) await nextChange(presence, room, signal);
    if (clock.now() < nextAtMs) await sleep(clock, Math.ceil(nextAtMs - clock.now()), signal);
  }
}

/** Returns a function that copies each member once for one watch, and not again for each change of the room. */
function memberCopier(): (member: RoomMember) => RoomMember {
  const copies = new WeakMap<RoomMember, RoomMember>();
  return (member) => {
    if (typeof member.meta !== "object") return member;
    const copy = copies.get(member) ?? readersCopy(member);
    copies.set(member, copy);
    return copy;
  };
}

function sharedDifference(before: readonly RoomMember[], members: readonly RoomMember[]): RoomChange {
  const known = differences.get(before)?.deref();
  if (known?.members === members) return known;
  const change = difference(before, members);
  // A strong reference would let a stalled reader keep every later list alive.
  differences.set(before, new WeakRef(change));
  return change;
}

function difference(before: readonly RoomMember[], members: readonly RoomMember[]): RoomChange {
  const unmatched = new Map(before.map((member) => [member.id, member]));
  const joined: RoomMember[] = [];
  for (const member of members) {
    const earlier = unmatched.get(member.id);
    unmatched.delete(member.id);
    if (earlier !== member && !isDeepStrictEqual(earlier, member)) joined.push(member);
  }
  return { members, joined, left: [...unmatched.values()] };
}

async function nextChange(presence: Presence, room: string, signal: AbortSignal): Promise<void> {
  const cleanups: (() => void)[] = [];
  await new Promise<void>((resolve) =>
    cleanups.push(presence.onNextChange(room, resolve), whenAborted(signal, resolve)),
  );
  for (const cleanup of cleanups) cleanup();
}
