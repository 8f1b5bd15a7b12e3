/** Remembers when a root's latest outage ended, for its directory of live actors (LD5). */
import type { NodeCore } from "./core.js";

/** A longer stall of the root may have outlasted the wait of a `start`. */
const STALL_MAX_MS = 1_000;

/** Tells a node that its transport is connected again. Only a root takes note. */
export function noteReconnection(core: NodeCore): void {
  if (core.parentPath === null) core.reconnectedAtMs = core.now();
}

/** Tells a node that its heartbeat is late. A long stall is an outage. */
export function noteLateness(core: NodeCore, latenessMs: number): void {
  if (latenessMs > STALL_MAX_MS) noteReconnection(core);
}
