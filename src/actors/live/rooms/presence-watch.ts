/** A room's `watch`. It compares two lists when its reader asks, so a slow reader buffers nothing and a join costs it nothing. */
import { isDeepStrictEqual } from "node:util";
import { whenAborted } from "../../../base/async/abort.js";
import { sleep } from "../../../base/async/sleep.js";
import type { Clock } from "../../../base/time/clock.js";
import type { RoomChange, RoomMember } from "../api.js";
import type { Presence } from "./presence.js";

const INTERVAL_MS = 100;

export async function* presenceChanges(
  presence: Presence,
  room: string,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<RoomChange, void> {
  let last: readonly RoomMember[] | null = null;
  while (!signal.aborted) {
    const members = presence.members(room);
    const change = difference(last ?? [], members);
    const nextAtMs = clock.now() + INTERVAL_MS;
    if (last === null || change.joined.length + change.left.length > 0) yield change;
    last = members;
    if (presence.members(room) === last) await nextChange(presence, room, signal);
    if (clock.now() < nextAtMs) await sleep(clock, Math.ceil(nextAtMs - clock.now()), signal);
  }
}

function difference(before: readonly RoomMember[], members: readonly RoomMember[]): RoomChange {
  const unmatched = new Map(before.map((member) => [member.id, member]));
  const joined: RoomMember[] = [];
  for (const member of members) {
    const earlier = unmatched.get(member.id);
    unmatched.delete(member.id);
    if (earlier !== member && !isDeepStrictEqual(earlier, member)) joined.push(member);
  }
  return { members: [...members], joined, left: [...unmatched.values()] };
}

async function nextChange(presence: Presence, room: string, signal: AbortSignal): Promise<void> {
  const cleanups: (() => void)[] = [];
  await new Promise<void>((resolve) =>
    cleanups.push(presence.onNextChange(room, resolve), whenAborted(signal, resolve)),
  );
  for (const cleanup of cleanups) cleanup();
}
