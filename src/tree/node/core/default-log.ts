/** The log of nodes without a `logger`. The nodes on one transport share it, so their repeats are counted together. */
import type { Logger } from "../../../base/logging/logger.js";
import { isPrinted } from "../../../base/logging/process-warnings.js";
import { Repeats } from "../../../base/logging/repeats.js";
import { defaultLogger, resolveLogger } from "../../../base/logging/resolve-logger.js";
import { propertyOf } from "../../../base/mishaps.js";
import type { Clock } from "../../../base/time/clock.js";
import { steadyClock } from "../../../base/time/steady-clock.js";
import type { Transport } from "../../transport/transport.js";
import type { ResolvedNodeOptions } from "../options/options.js";

interface DefaultLog {
  readonly logger: Logger;
  /** Null in a simulation, which has no real time in which to count. */
  readonly repeats: Repeats | null;
}

/** The source of these events emits its own warning, whose code and cause programs rely on. */
const SELF_REPORTED: ReadonlySet<unknown> = new Set(["user.failed", "node.fenced", "transport.rejected"]);

const logs = new WeakMap<Transport, DefaultLog>();
const simulatedClocks = new WeakSet<Clock>();

export function defaultLogOf({ transport, clock }: ResolvedNodeOptions): DefaultLog {
  if (simulatedClocks.has(clock)) return { logger: resolveLogger("silent"), repeats: null };
  const known = logs.get(transport);
  if (known !== undefined) return known;
  const repeats = new Repeats();
  const log = { repeats, logger: defaultLogger(repeats, (fields) => isPrinted(fields) && !isSelfReported(fields)) };
  logs.set(transport, log);
  return log;
}

/** For simulations, which cause failures on purpose. Errors of users' callbacks still become warnings. */
export function silenceDefaultLog(clock: Clock): void {
  simulatedClocks.add(steadyClock(clock));
}

function isSelfReported(fields: object): boolean {
  const event = propertyOf(fields, "event");
  return SELF_REPORTED.has(event) || (event === "transport.closed" && "err" in fields);
}
