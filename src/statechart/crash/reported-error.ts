/** The error in a crash report, and how a replay recognizes it. */
import { isThrownData, propertyOf, shortened, textOf } from "../../base/mishaps.js";
import { redactedStart } from "../../base/secrets.js";
import type { CrashReport } from "./crash-report.js";
import { crashTextForLog } from "../../tree/node/core/crash-text.js";

const MESSAGE_LENGTH_MAX = 1_000;
const STACK_LENGTH_MAX = 4_000;

export function reportedError(thrown: unknown): CrashReport["error"] {
  const name = propertyOf(thrown, "name");
  const stack = propertyOf(thrown, "stack");
  return {
    ...(typeof name === "string" && { name: reportedText(name) }),
    message: messageOf(thrown),
    ...(typeof stack === "string" && { stack: shortened(redactedStart(stack), STACK_LENGTH_MAX) }),
  };
}

/** The text by which a replay recognizes the error. */
export function messageOf(thrown: unknown): string {
  return reportedText(textOf(thrown));
}

/** Whether a report with this message is about the thrown value. Reports up to 0.12.0 have a record's values as their message. */
export function isReportedAs(thrown: unknown, message: string): boolean {
  if (messageOf(thrown) === message) return true;
  if (!isThrownData(thrown)) return false;
  return message.startsWith("[object ") || reportedText(crashTextForLog(thrown)) === message;
}

function reportedText(text: string): string {
  return shortened(redactedStart(text), MESSAGE_LENGTH_MAX);
}
