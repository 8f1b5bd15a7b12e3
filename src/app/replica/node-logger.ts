/** The logger of a replica's nodes: it lowers the level of lines that are routine in a replica. */
import { type Logger, loggerFrom } from "../../base/logging/logger.js";
import { asWrapperOf } from "../../base/logging/resolve-logger.js";
import { codeOf, propertyOf } from "../../base/mishaps.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { REPLICAS } from "../../tree/protocol/replica-path.js";
import { hasSkippedHandover } from "./outage-cutoff.js";

type Level = keyof Logger;

/** What a supervisor logs on the way to `supervision.ready`, `supervision.terminated` or `supervision.finished`. */
const SUPERVISOR_STEPS: ReadonlySet<unknown> = new Set(["child.changed", "supervision.started"]);
/** What a child logs of its own start and end. */
const CHILD_STEPS: ReadonlySet<unknown> = new Set(["session.opened", "state.changed", "node.stopping", "node.ended"]);
/** Every node of the process sees the same outage, and the replica's own node reports it. */
const OUTAGE_STEPS: ReadonlySet<unknown> = new Set(["transport.disconnected", "transport.reconnected"]);
/** The library's own stop hooks that need the storage. */
const HANDOVER_HOOKS: ReadonlySet<unknown> = new Set(
  ["actors", "services", "workflows"].map((name) => `the hook ${name}`),
);

export function nodeLogger(options: ResolvedAppOptions): Logger {
  const at =
    (level: Level): Logger[Level] =>
    (fields, message) =>
      options.logger[levelOf(level, fields, options)](fields, message);
  return asWrapperOf(options.logger, loggerFrom(at));
}

function levelOf(level: Level, fields: object, options: ResolvedAppOptions): Level {
  const { name, path: member } = options;
  const event = propertyOf(fields, "event");
  const path = String(propertyOf(fields, "path"));
  const isChild = path.startsWith(`${member}.`);
  if (isChild && CHILD_STEPS.has(event) && level === "info") return "debug";
  if (OUTAGE_STEPS.has(event) && path !== member) return "debug";
  if (path === member && hasSkippedHandover(options) && isHandoverTimeout(fields)) return "debug";
  // A slow root may end before it has read its own resignation back. A successor warns if that record is missing.
  if (path === name && propertyOf(fields, "what") === "the hook host" && isTimeout(fields)) return "debug";
  // A candidate for the root also ends when it is not needed as a standby. A root has logged `node.stopping` before.
  if (event === "node.ended" && path === name && level === "info") return "debug";
  const isStep = SUPERVISOR_STEPS.has(event) && propertyOf(fields, "state") !== "suspect";
  if (level === "info") return (isChild || path === member) && isStep ? "debug" : level;
  if (level !== "warn") return level;
  // The pool is empty while the last replica stops.
  if (event === "pool.short" && path === `${name}.${REPLICAS}`) return "info";
  // A root that resigns does not wait long for its pool, which runs no user code.
  if (event === "supervision.killed" && path === name && propertyOf(fields, "id") === REPLICAS) return "info";
  // The member waits for an election while it starts. A start that finds no root fails with the reason.
  return event === "parent.missing" && path === member ? "info" : level;
}

function isHandoverTimeout(fields: object): boolean {
  return HANDOVER_HOOKS.has(propertyOf(fields, "what")) && isTimeout(fields);
}

function isTimeout(fields: object): boolean {
  return codeOf(propertyOf(fields, "err")) === "WAIT_TIMED_OUT";
}
