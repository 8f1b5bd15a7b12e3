/**
 * What goes wrong in users' code that we call, and wherever else nobody can catch it.
 *
 * MH1. It never ends the process: healthy work goes on in it.
 * MH2. It is never hidden: whoever runs the process reads what was thrown, and where.
 */

import { types } from "node:util";
import { shapeOf } from "../../machines/state/value-shape.js";
import { exceedsBytes } from "../../machines/state/value-size.js";
import { runDetached } from "./async-context.js";
import { deliverIfExiting } from "./logging/last-warnings.js";
import { safeLine, safeStack } from "./logging/safe-text.js";
import { userCodeObserver } from "./user-code-observer.js";

const PRINTED_BYTES_MAX = 262_144;

/** Gets what a user's function threw. */
export type Complain = (thrown: unknown) => void;

/** Calls a user's function. What it throws, at once or later by a promise, is complained of. */
export function callUser<Argument>(
  call: (argument: Argument) => unknown,
  argument: Argument,
  complain: Complain,
): void {
  try {
    const result = call(argument);
    if (typeof result !== "object" || result === null) return;
    const work = Promise.resolve(result).catch(complain);
    userCodeObserver.getStore()?.started(work);
  } catch (thrown) {
    complain(thrown); // MH1
  }
}

/** As `callUser`, for a listener, which must not see the context of the caller that has caused the event. */
export function callListener<Argument>(
  listener: (argument: Argument) => unknown,
  argument: Argument,
  complain: Complain,
): void {
  runDetached(() => callUser(listener, argument, complain));
}

/** Tells of an error as a warning of the process, whose `cause` it is, and whose `code` it has. */
export function surface(thrown: unknown, where = "an uncaught error"): void {
  const cause = toError(thrown);
  const warning = warningOf(cause, safeLine(`${where}: ${cause.message}`));
  const detail = safeStack(cause.stack ?? "", cause.message);
  deliverIfExiting(() => warning);
  // Node prints the detail below the message, and a stack only where it is asked to.
  emitAsWarning(Object.assign(warning, { name: WARNING_NAME, detail })); // MH2
}

/** Emits an error as a warning. Node rejects an error of another realm, such as Jest's, and then gets its text. */
export function emitAsWarning(error: Error & { readonly detail?: string }): void {
  try {
    process.emitWarning(error);
  } catch {
    process.emitWarning(error.message, { type: error.name, code: codeOf(error), detail: error.detail });
  }
}

/** Creates a warning with the code of its cause, or with `BACKGROUND_ERROR` if the cause has none. */
export function warningOf(cause: unknown, message: string): Error {
  const code = propertyOf(cause, "code");
  return withCode(
    new Error(message, { cause }),
    typeof code === "string" && code !== "" ? safeLine(code) : "BACKGROUND_ERROR",
  );
}

/** Adds a code to one of the library's own errors, unless the error has a code already. */
export function withCode(error: Error, code: string): Error {
  return codeOf(error) === "" ? Object.assign(error, { code }) : error;
}

/** Tells of what fails once: it may do so each time. */
export function surfaceOnce(where: string): Complain {
  let isToldOf = false;
  return (thrown) => {
    userCodeObserver.getStore()?.failed(where, thrown);
    if (!isToldOf) surface(thrown, where);
    isToldOf = true;
  };
}

/** `name` of the warnings that `surface` emits. */
export const WARNING_NAME = "FractalTreeWarning";

/** An error that can be looked at, of anything: what was thrown itself, if it is one. */
export function toError(thrown: unknown): Error {
  try {
    // Of any realm.
    const { message, stack } = isError(thrown) ? (thrown as Partial<Error>) : {};
    if (typeof message === "string" && typeof stack === "string") return thrown as Error;
  } catch {
    // It throws when it is looked at.
  }
  const printed = printedDataOf(thrown);
  return printed === null ? new Error(textOf(thrown)) : new Error(textOf(thrown), { cause: printed });
}

/** An error's message, or what was thrown instead as text. Of an object without a message, it gives only the shape. */
export function textOf(thrown: unknown): string {
  if (isThrownData(thrown)) return shapeOf(thrown);
  const message = propertyOf(thrown, "message");
  if (typeof message === "string" && message !== "") return message;
  return stringOf(thrown) ?? "unknown error";
}

/** Whether a thrown value is an object that is no error and has no message, such as a response's body. */
export function isThrownData(thrown: unknown): thrown is object {
  if (typeof thrown !== "object" || thrown === null) return false;
  const message = propertyOf(thrown, "message");
  if (typeof message === "string" && message !== "") return false;
  return !isError(thrown);
}

/** Returns how thrown data prints itself, as an array or a URL does, or null. It is for the log and `details`, not for a message. */
export function printedDataOf(thrown: unknown): string | null {
  const printed = isThrownData(thrown) && !isHugeList(thrown) ? stringOf(thrown) : null;
  return printed === null || printed === "" || printed.includes("[object ") ? null : shortened(printed);
}

/** A list prints a comma for each of its holes, of which there may be billions. */
function isHugeList(value: object): boolean {
  try {
    return Array.isArray(value) && exceedsBytes(value, PRINTED_BYTES_MAX);
  } catch {
    return true;
  }
}

function stringOf(value: unknown): string | null {
  try {
    return String(value);
  } catch {
    return null;
  }
}

/** Bounds a message, and makes it well-formed, so that it can be sent and stored. */
export function shortened(text: string, lengthMax = 1_000): string {
  return (text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text).toWellFormed();
}

/** The `code` of an error; empty for none. */
export function codeOf(thrown: unknown): string {
  const code = propertyOf(thrown, "code");
  return typeof code === "string" || typeof code === "number" ? String(code) : "";
}

/** Returns a handler for `catch` that turns an error with this code into null, and throws any other. */
export function ignoring(code: string): (error: unknown) => null {
  return (error) => {
    if (codeOf(error) !== code) throw error;
    return null;
  };
}

/** A property of anything; undefined, too, where it throws when it is looked at. */
export function propertyOf(value: unknown, name: string): unknown {
  try {
    return (value as Readonly<Record<string, unknown>> | null | undefined)?.[name];
  } catch {
    return undefined;
  }
}

/** False also for a proxy that throws. */
export function isError(value: unknown): boolean {
  try {
    return types.isNativeError(value) || value instanceof Error;
  } catch {
    return false;
  }
}
