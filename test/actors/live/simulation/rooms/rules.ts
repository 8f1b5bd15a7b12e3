/** Judges a finished run by the promises of rooms. The rules know only the public API and the injected faults. */
import type { History } from "../history.js";
import { BroadcastRules } from "./broadcast-rules.js";
import { Links } from "./links.js";
import { PresenceRules } from "./presence-rules.js";
import { nameOf, type RoomRecords } from "./records.js";

const FIRST_WAIT_MS = 3_000;
/** The longest that anything within one replica may take. */
const LOCAL_MS = 5;

export function checkRooms(history: History, records: RoomRecords): void {
  const links = new Links(history, records);
  new BroadcastRules(history, records, links).check();
  new PresenceRules(history, records, links).check();
  for (const call of records.calls) {
    const { replica, calledMs, resolvedMs } = call;
    const first = links.firstCallOf(replica) ?? call;
    const dueMs = Math.max(calledMs, Math.min(first.resolvedMs, first.calledMs + FIRST_WAIT_MS)) + LOCAL_MS;
    if (Math.min(resolvedMs, history.now()) > dueMs && links.runs(replica, calledMs, dueMs))
      history.breaks("room-calls", `a call in ${replica} waited from ${calledMs} to ${resolvedMs} ms`);
  }
  for (const { guest, calledMs, resolvedMs } of records.joins) {
    if (guest.endedMs < calledMs && resolvedMs < Infinity)
      history.breaks("room-members", `${nameOf(guest)} has joined after its end`);
  }
}
