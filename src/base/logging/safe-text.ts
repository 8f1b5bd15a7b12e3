/** Makes text fit for a log: it is bounded, shows no secret, cannot control a terminal, and cannot pose as another line. */
import { boundedText, TEXT_BYTES_MAX } from "./bounded-text.js";

/** Control characters, line separators, and the characters that reverse the direction of text. */
const CONTROLS = /[\p{Cc}\u2028\u2029\u202A-\u202E\u2066-\u2069]/gu;
const MESSAGE_BYTES_MAX = TEXT_BYTES_MAX / 2;
/** The most bytes that one character takes in JSON. */
const ESCAPE_LENGTH = 6;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** Returns the text without secrets, and on one line. */
export function safeLine(text: string): string {
  return escapeControls(boundedText(text));
}

/** Returns a stack without secrets, in which the message takes one line and all other lines are indented. */
export function safeStack(stack: string, message: string): string {
  // A long message must not crowd out the frames.
  const shortMessage = boundedText(message, MESSAGE_BYTES_MAX);
  const mayBeCut = message.length > MESSAGE_BYTES_MAX / ESCAPE_LENGTH;
  const short = mayBeCut ? stack.replace(message, () => shortMessage) : stack;
  const text = boundedText(short).replace(boundedText(shortMessage), escapeControls);
  const lines = text.split("\n").map(escapeControls);
  return lines.map((line, index) => (index === 0 || line.startsWith(" ") ? line : `    ${line}`)).join("\n");
}

function escapeControls(text: string): string {
  return text.replaceAll(
    CONTROLS,
    (character) => SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
