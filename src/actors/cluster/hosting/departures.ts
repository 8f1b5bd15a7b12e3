/**
 * Tells later hosts which processes have stopped in order, so that their crash marks do not count.
 *
 * A host removes its marks when it closes a shard. But a successor with the same path claims the shards at once, and the
 * host can then no longer write them. It leaves a record among the presence records instead.
 */
import { atMost } from "../../../base/async/sleep.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import type { KindStore, PresenceRecord } from "../../state/state.js";

/** It sorts before the name of every running host, so the record is never taken for a rival's. */
const PREFIX = "!left ";
/** The next host that runs an invocation removes the marks, so a record has to outlast only a deploy. */
const KEPT_MS = 600_000;
/** How long a stop waits for the record. */
const WAIT_MS = 500;

const departed = new WeakMap<KindStore, ReadonlySet<string>>();

/** As `store.announce`, and remembers the departures among the records. */
export async function announce(
  store: KindStore,
  name: string,
  ttlMs: number,
  known?: readonly PresenceRecord[],
): Promise<readonly PresenceRecord[]> {
  const records = (await store.announce?.(name, ttlMs, known)) ?? [];
  departed.set(store, new Set(records.map((record) => record.name).filter((each) => each.startsWith(PREFIX))));
  return records;
}

/** Whether the records that this host has read last say that the process has stopped in order. */
export function hasDeparted(store: KindStore, boot: string): boolean {
  return departed.get(store)?.has(PREFIX + boot) === true;
}

/** Never rejects: without the record, the stop only counts as an interruption. */
export async function recordDeparture(store: KindStore, { boot, options }: NodeCore): Promise<void> {
  const written = announce(store, PREFIX + boot, KEPT_MS).catch(() => {});
  await atMost(options.clock, WAIT_MS, written);
}
