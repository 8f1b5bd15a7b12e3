/**
 * Warns of a listed child that its `args` replace by accident, because they hold a new function or the time. Each step of
 * the machine restarts such a child, and nothing else shows it.
 *
 * A machine may also replace a child often on purpose, with a counter for example. So frequent replacements only start a
 * search for a cause, and there is no warning without one. The warning names a field, but never a value.
 */
import type { NodeCore } from "../../tree/node/core/core.js";
import { differences } from "./equal-args.js";
import type { ListedChild } from "../../node-api/machine-options.js";

const REPLACEMENTS_MAX = 10;
const PERIOD_MS = 60_000;

export class UnstableArgs {
  readonly #core: NodeCore;
  /** When each child was replaced within the period, by id. */
  readonly #replacedAtMs = new Map<string, readonly number[]>();
  readonly #warned = new Set<string>();

  constructor(core: NodeCore) {
    this.#core = core;
  }

  /** `repeat` returns the entry that a second run of the user's function makes from the present snapshot. */
  replaced(former: ListedChild, { id, args }: ListedChild, repeat: () => ListedChild | undefined): void {
    if (this.#warned.has(id) || !this.#countReplacement(id)) return;
    const cause = unstableCause(args, repeat()) ?? this.#timeCause(former.args, args);
    if (cause === null) return;
    this.#warned.add(id);
    const { log, path } = this.#core;
    const message = `child ${id} was replaced ${REPLACEMENTS_MAX} times within a minute, probably because ${cause}; keep that value in the context, or leave it out of args`;
    log.warn({ event: "machine.unstableArgs", path, id, cause }, message);
  }

  /** The child is no longer listed. */
  forget(id: string): void {
    this.#replacedAtMs.delete(id);
    this.#warned.delete(id);
  }

  /** Returns true, and begins again, when the limit is reached. */
  #countReplacement(id: string): boolean {
    const nowMs = this.#core.now();
    const recent = [...(this.#replacedAtMs.get(id) ?? []), nowMs].filter((atMs) => nowMs - atMs <= PERIOD_MS);
    const isFrequent = recent.length >= REPLACEMENTS_MAX;
    this.#replacedAtMs.set(id, isFrequent ? [] : recent);
    return isFrequent;
  }

  /** The user's function may read the process's clock instead of the node's. */
  #timeCause(former: unknown, args: unknown): string | null {
    const clocksMs = [this.#core.options.clock.wallNow(), Date.now()];
    const isNow = (value: unknown): boolean => clocksMs.some((nowMs) => Math.abs(timeIn(value) - nowMs) <= PERIOD_MS);
    const changes = differences(former, args);
    const isOnlyTime = changes.length > 0 && changes.every(({ values }) => values.every(isNow));
    return isOnlyTime ? `${changes[0]?.field} holds the current time` : null;
  }
}

function unstableCause(args: unknown, repeated: ListedChild | undefined): string | null {
  const [first] = repeated === undefined ? [] : differences(args, repeated.args);
  if (first === undefined) return null;
  const kind = typeof first.values[0] === "function" ? "function" : "value";
  return `machineOptions.children makes a new ${kind} for ${first.field} each time`;
}

/** Milliseconds since 1970, or NaN. A small number is more likely a counter, whatever a simulated clock says. */
function timeIn(value: unknown): number {
  if (typeof value === "string") return Date.parse(value);
  if (value instanceof Date) return value.getTime();
  return typeof value === "number" && value > 1e11 ? value : Number.NaN;
}
