/** From what a node or a starter reports to an exit in OTP's classes. */
import type { ExitKind } from "../../../machines/supervision/child-spec.js";
import { codeOf, propertyOf, textOf } from "../../base/mishaps.js";
import { sendableText } from "../protocol/fields.js";
import type { ChildExit } from "./starter.js";

/** What made a node fail last, as its `state.changed` tells it. */
export interface LastFailure {
  /** Null while nothing did. */
  readonly failure: string | null;
  readonly code?: string;
  readonly details?: unknown;
}

/** The exit of a node that ended for this reason (an `EndReason`), with what made it fail if anything did. */
export function exitOfEnd(reason: string, { failure, ...told }: LastFailure): ChildExit {
  switch (reason) {
    case "stopped":
      return { kind: "normal", reason };
    case "shutdown":
      return { kind: "shutdown", reason };
    case "dependencyDown":
    case "transportClosed":
      return { kind: "dependencyDown", reason: failure ?? reason, ...told };
    case "failed":
      return { kind: "failed", reason: failure ?? reason, ...told };
    default:
      return { kind: "failed", reason };
  }
}

/** The exit of an incarnation whose start was rejected with this. */
export function exitOfStartError(error: unknown): ChildExit {
  const kind = isDependencyDown(error) ? "dependencyDown" : "failed";
  return { kind, reason: sendableText(`start failed: ${textOf(error)}`), ...toldBy(error), error };
}

/** Code and details of an error, as far as it has some. */
function toldBy(error: unknown): Pick<ChildExit, "code" | "details"> {
  const code = codeOf(error);
  const details = propertyOf(error, "details");
  return { ...(code !== "" && { code }), ...(details !== undefined && { details }) };
}

const KINDS: ReadonlySet<unknown> = new Set<ExitKind>(["normal", "shutdown", "failed", "dependencyDown"]);

/** What a user's starter told of an exit, which may be anything. */
export function exitOfTold(told: unknown): ChildExit {
  const kind = propertyOf(told, "kind");
  const reason = sendableText(textOf(propertyOf(told, "reason")));
  if (!KINDS.has(kind)) return { kind: "failed", reason: "its starter did not report how it ended" };
  return { kind: kind as ExitKind, reason, ...toldBy(told), error: propertyOf(told, "error") };
}

/** Codes of errors that say that a server cannot be reached: ours, those of Node and of the client `nats` 2. */
const UNREACHABLE: ReadonlySet<unknown> = new Set([
  "DEPENDENCY_DOWN",
  "TRANSPORT_UNAVAILABLE",
  "CONNECTION_REFUSED",
  "ECONNREFUSED",
  "ECONNRESET",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "ETIMEDOUT",
  // A stopped container has no name.
  "ENOTFOUND",
  "EAI_AGAIN",
]);

/** Errors that are looked at in a chain of causes. */
const CAUSES_MAX = 8;

/** Whether the error says that something is missing which is not the fault of whoever threw it; so may its cause. */
export function isDependencyDown(error: unknown): boolean {
  let each = error;
  let isUnreachable = false;
  for (let n = 0; n < CAUSES_MAX && typeof each === "object" && each !== null; n++) {
    // The server is there: waiting mends no wrong password.
    if (propertyOf(each, "name") === "AuthorizationError") return false;
    isUnreachable ||= UNREACHABLE.has(propertyOf(each, "code"));
    each = propertyOf(each, "cause");
  }
  return isUnreachable;
}

/** The code under which a start that failed in another thread or process is told here: `exitOfStartError` judges by it. */
export function codeOfStart(isDown: boolean, code: string): string {
  if (isDown) return "DEPENDENCY_DOWN";
  return UNREACHABLE.has(code) ? "" : code;
}

/** Whether it gave way to another process at its path, or was refused because of one. */
export function gaveWay({ reason }: ChildExit): boolean {
  return reason === "fenced" || reason === "duplicatePath";
}
