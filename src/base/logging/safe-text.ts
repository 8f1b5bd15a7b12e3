/** Makes text fit for a log: it shows no secret, cannot control a terminal, and cannot pose as another line. */
import { redactSecrets } from "../text-input.js";

/** What HTTP clients and failed commands quote in their errors. The first group stays. */
const CREDENTIALS: readonly RegExp[] = [
  /(\bauthorization["']?[:=] ?["']?(?:basic|bearer|token) )[\w.~+/=-]+/gi,
  /(\bBearer )(?![a-z]+(?![\w-]))[\w.~+/=-]+/g,
  // The link that `serve` logs for its dashboard has the token in the fragment, on purpose.
  /(?<!#\/)([?&](?:[\w-]{1,30}[_-])?(?:api[_-]?key|token|secret|signature)=)[^\s&"']+/gi,
  // Google's API keys and Azure's signed URLs. With a prefix, as in `sort_key`, these names hold no secret.
  /([?&](?:key|sig)=)[^\s&"']+/gi,
  /(--(?:[a-z]{1,20}-)?(?:api-key|token|secret)=)\S+/g,
  // The message of a failed `exec` has the whole command. Elsewhere, the word after a flag's name is prose.
  /( --(?:[a-z]{1,20}-)?(?:api-key|token|secret|password) )(?<=Command failed.{1,1000})(?:"[^"]*"|'[^']*'|\S+)/g,
  // An environment variable, a field of a form, a header, and a field in JSON.
  /((?:TOKEN|SECRET|(?:API|ACCESS|SECRET|PRIVATE)_KEY|client_secret|(?:access|refresh)_token)=["']?)[^\s&"']+/g,
  /(\bx-(?:api-key|auth-token): ?)[^\s"']+/gi,
  /((?:password|secret|token|cookie|api[_-]?key)": ?")(?:[^"\\\n]|\\.){1,4096}/gi,
];

/** Control characters, line separators, and the characters that reverse the direction of text. */
const CONTROLS = /[\p{Cc}\u2028\u2029\u202A-\u202E\u2066-\u2069]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

export function withoutSecrets(text: string): string {
  return CREDENTIALS.reduce((rest, pattern) => rest.replaceAll(pattern, "$1***"), redactSecrets(text));
}

/** Returns the text without secrets, and on one line. */
export function safeLine(text: string): string {
  return escapeControls(withoutSecrets(text));
}

/** Returns a stack without secrets, in which the message takes one line and all other lines are indented. */
export function safeStack(stack: string, message: string): string {
  const text = withoutSecrets(stack).replace(withoutSecrets(message), escapeControls);
  const lines = text.split("\n").map(escapeControls);
  return lines.map((line, index) => (index === 0 || line.startsWith(" ") ? line : `    ${line}`)).join("\n");
}

function escapeControls(text: string): string {
  return text.replaceAll(
    CONTROLS,
    (character) => SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
