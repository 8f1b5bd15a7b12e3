/** Bounds the log lines about denied calls, because many callers can be denied at once, each of them in a loop. */
import { CLIENTS_ID, clientName } from "../../protocol/client-path.js";

const INTERVAL_MS = 60_000;
const CALLERS_MAX = 20;

export class DeniedCallers {
  readonly #logged = new Set<string | null>();
  #sinceMs = -Infinity;

  /** Returns whether to log a denial: in each minute, once for a caller, and for at most 20 callers. */
  admit(caller: string | null, nowMs: number): boolean {
    if (nowMs - this.#sinceMs >= INTERVAL_MS) {
      this.#sinceMs = nowMs;
      this.#logged.clear();
    }
    const key = keyOf(caller);
    if (this.#logged.has(key) || this.#logged.size >= CALLERS_MAX) return false;
    this.#logged.add(key);
    return true;
  }
}

/** A client counts by its name, because each of its connections has a new path. */
function keyOf(caller: string | null): string | null {
  const name = clientName(caller);
  return name === null ? caller : `${CLIENTS_ID}.${name}`;
}
