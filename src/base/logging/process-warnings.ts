/** The output of nodes, clients and applications without a `logger`: failures that reach no caller become process warnings. */
import { codeOf, propertyOf, textOf, WARNING_NAME } from "../mishaps.js";
import { isBackedUp } from "./bounded-output.js";
import { deliverIfExiting } from "./last-warnings.js";
import { type Logger, loggerFrom } from "./logger.js";
import { isOutageError, type OutageLines } from "./outage-lines.js";
import type { Repeats } from "./repeats.js";
import { safeLine } from "./safe-text.js";

/** A caller gets the first two as errors. A pool is also short after an orderly stop, and a lost member has its own line. */
const UNPRINTED_EVENTS: ReadonlySet<string> = new Set(["handler.failed", "command.undelivered", "pool.short"]);
/** Events such as `task.failed`, whose stack can lead to the user's code. */
const FAILURE_EVENT = /(?:failed|crashed)$/i;
const SUBJECT_FIELDS: readonly string[] = ["kind", "id", "path"];
const INNER_ERRORS_MAX = 3;

export function isPrinted(fields: object): boolean {
  const { event, exit, delayMs } = fields as Readonly<Record<string, unknown>>;
  const isOrderedRestart = event === "supervision.restarting" && exit === "shutdown" && delayMs === 0;
  return !isOrderedRestart && !UNPRINTED_EVENTS.has(String(event));
}

/** Whether a process warning is a log event of a node without a logger. An error that nothing caught has a `cause`. */
export function isDefaultLogLine(warning: Error): boolean {
  return warning.name === WARNING_NAME && !("cause" in warning) && /^\w+\.\w+$/.test(codeOf(warning));
}

/** Expects lines that have passed `safeLogger`. */
export function processWarnings(repeats: Repeats, outages: OutageLines): Logger {
  return loggerFrom(() => (fields, message) => {
    const { event, err } = fields as { readonly event: string; readonly err?: unknown };
    // Some messages are the same for every error.
    const hasReason = err === undefined || message.includes(safeLine(textOf(err)));
    const text = hasReason ? message : `${message}: ${safeLine(textOf(err))}`;
    const line = withSubject(text, fields);
    const actorId = actorIdOf(event, fields);
    const print = (): void => {
      if (isBackedUp(process.stderr)) return repeats.omit(event, line);
      if (!repeats.admit(event, actorId === "" ? text : line, actorId)) return;
      // The stack of an outage shows only the library's attempts to connect.
      const isOutage = isOutageError(err) && !FAILURE_EVENT.test(event) && hasReason;
      const detail = isOutage || err === undefined ? undefined : stacksOf(err);
      deliverIfExiting(() => Object.assign(new Error(line), { name: WARNING_NAME, code: event, detail }));
      process.emitWarning(line, { type: WARNING_NAME, code: event, detail });
    };
    if (!outages.absorb(fields, text, print)) print();
  });
}

/** Returns the id of the actor that a line is about, or that waits for its task or run; otherwise an empty string. */
function actorIdOf(event: string, fields: object): string {
  const id = propertyOf(/^(?:actor|live)\./.test(event) ? fields : propertyOf(fields, "actor"), "id");
  return typeof id === "string" ? id : "";
}

/** A warning has no fields, so its text names the node or actor. */
function withSubject(message: string, fields: object): string {
  const words = new Set(message.split(/[\s,:;"()]+/).flatMap((word) => [word, ...word.split(/[./]/)]));
  const missing = SUBJECT_FIELDS.flatMap((name) => {
    const value = propertyOf(propertyOf(fields, "actor"), name) ?? propertyOf(fields, name);
    return typeof value === "string" && value !== "" && !words.has(value) ? [`${name} ${safeLine(value)}`] : [];
  });
  return missing.length === 0 ? message : `${message} (${missing.join(", ")})`;
}

function stacksOf(error: unknown): string {
  const stack = propertyOf(error, "stack");
  const inner = [propertyOf(error, "cause"), propertyOf(error, "errors")].flat().filter((each) => each !== undefined);
  const own = typeof stack === "string" ? stack : safeLine(textOf(error));
  return [own, ...inner.slice(0, INNER_ERRORS_MAX).map(stacksOf)].join("\n  [cause]: ");
}
