/**
 * Finds the hosts whose machine may know an event that this host's does not. In a rolling deploy, the old machine would
 * ignore an event of a new type, or its schema would reject it.
 *
 * ANH1. A host leaves an event only to a newer one. Without a difference in `version`, that is a host whose machine
 *       declares all of this one's events, or else the one that started later. So no two hosts wait for each other.
 */
import { type HostEntry, isStarting } from "./hosts.js";
import { compareVersions } from "./versions.js";

export type HostCode = Required<Pick<HostEntry, "version" | "events" | "startedAtMs">>;

export interface NewerHost {
  /** The event descriptors that only its machine declares. */
  readonly newEvents: readonly string[];
  /** False while it starts, unless its start calls actors and so may be waiting for the event. */
  readonly takesShards: boolean;
}

export function newerHostsOf(own: HostCode, others: readonly HostEntry[]): readonly NewerHost[] {
  return others.flatMap((other) => {
    const { events = [], phase, isEligible } = other;
    const newEvents = events.filter((event) => !own.events.includes(event));
    const willServe = isStarting(phase) || (phase === "serving" && isEligible);
    if (newEvents.length === 0 || !willServe || !isNewer(other, own)) return [];
    return [{ newEvents, takesShards: phase !== "starting" }];
  });
}

/** ANH1 */
function isNewer({ version, events = [], startedAtMs = 0 }: HostEntry, own: HostCode): boolean {
  const order = compareVersions(version, own.version);
  if (order !== 0) return order > 0;
  return own.events.every((event) => events.includes(event)) || startedAtMs > own.startedAtMs;
}
