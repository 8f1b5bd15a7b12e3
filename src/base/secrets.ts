/**
 * Defines what a secret is, for the log, the command line, the dashboard, spans and stored failures.
 *
 * Use `redactSecrets` for text and `isSecretName` for fields. Each has a narrower form for users' ids and data, in which
 * `?key=spring` or a `nextPageToken` must stay usable.
 */

const CREDENTIAL_WORDS = "passw(?:or)?d|secret|authorization|credentials?|(?:api|access|private|secret).?key";
const SECRET_NAME = new RegExp(`${CREDENTIAL_WORDS}|cookie|token$`, "i");
const UNMISTAKABLE_NAME = new RegExp(`(?:${CREDENTIAL_WORDS}|(?:access|refresh|auth).?token)$`, "i");

/** A cut could leave half of a secret, which no pattern finds. So this many characters beside a cut are searched, and dropped. */
export const CUT_MARGIN_LENGTH = 65_536;

/** Every pattern below needs one of these. Most names, states and paths have none, and skip the patterns. */
const MAY_HOLD_SECRET = /[=: ]|eyJ|[A-Z2-7]{56}/;

const UNMISTAKABLE: readonly (readonly [pattern: RegExp, replacement: string])[] = [
  // Up to the last @ of the word, because passwords are often pasted into URLs without escaping.
  // An @ in the path of a web address is no credential.
  [/(:\/\/)(?!\/)(?!(?<=https?:\/\/)[\w-]+\.[\w.-]+\/)(?:(?!:\/\/)\S){1,2048}@/g, "$1***@"],
  // A stored message may have been cut before the @.
  [/(:\/\/)[^\s/:@]{0,256}:(?!\d{1,5}…)[^\s/@…]{1,2048}…/g, "$1***…"],
  [/((?:password|passwd|pwd)=)(?:'[^']*'|[^\s&;]+)/gi, "$1***"],
  [/\bS[ACNOUX][A-Z2-7]{56}\b/g, "***"],
  // The search ends where the next one would start. Otherwise a long word takes quadratic time.
  [/\beyJ(?:(?!-eyJ)[\w-]){1,16384}\.[\w-]+\.[\w-]+/g, "***"],
  [/(-----BEGIN [A-Z ]*PRIVATE KEY-----)[^-]*/g, "$1***"],
];

/** What HTTP clients and failed commands quote in their errors. The first group stays. */
const QUOTED: readonly RegExp[] = [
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
  new RegExp(String.raw`((?:${CREDENTIAL_WORDS}|token|cookie)": ?")(?!\w+ \*{3}")(?:[^"\\\n]|\\.){1,4096}`, "gi"),
];

/** Replaces everything that has the form of a secret with `***`. */
export function redactSecrets(text: string): string {
  if (!MAY_HOLD_SECRET.test(text)) return text;
  return QUOTED.reduce((rest, pattern) => rest.replaceAll(pattern, "$1***"), redactUnmistakableSecrets(text));
}

/** As `redactSecrets`, for a text of which only the start will be kept. Its cost does not grow with the text. */
export function redactedStart(text: string): string {
  if (text.length <= 2 * CUT_MARGIN_LENGTH) return redactSecrets(text);
  return `${redactSecrets(text.slice(0, 2 * CUT_MARGIN_LENGTH)).slice(0, -CUT_MARGIN_LENGTH)}…`;
}

/** Replaces only credentials in URLs, `password=…`, NKey seeds, JWTs and private keys. */
export function redactUnmistakableSecrets(text: string): string {
  if (!MAY_HOLD_SECRET.test(text)) return text;
  return UNMISTAKABLE.reduce((rest, [pattern, replacement]) => rest.replaceAll(pattern, replacement), text);
}

/** Whether a field of an error or of a log line may hold a secret. */
export function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name);
}

/** Whether a field holds a secret even in users' data. */
export function isUnmistakableSecretName(name: string): boolean {
  return UNMISTAKABLE_NAME.test(name);
}
