/** Applies the filter for secrets to the JSON that the dashboard and the command line get. */
import { isPlainPrototype } from "../../base/realms.js";
import { isSecretName, redactSecrets, redactUnmistakableSecrets } from "../../base/secrets.js";

/** A tool sends these fields back to read or change something, so an id such as `feed?key=spring` must stay usable. */
const IDENTIFIER =
  /^(?:ids?|name|key|parent|next|cursor|after|link|dependencies|from|to|task|run|group|room|step|file)$|Ids?$/;

/** For `JSON.stringify`: hides what the log hides, except in identifiers. Make one for each value. */
export function readingRedactor(): (this: object, key: string, value: unknown) => unknown {
  const identifierLists = new Set<object>();
  return function (key, value) {
    if (Array.isArray(value) && IDENTIFIER.test(key)) identifierLists.add(value);
    if (typeof value !== "string") return value;
    const isIdentifier = IDENTIFIER.test(key) || identifierLists.has(this);
    return isIdentifier ? redactUnmistakableSecrets(value) : redactSecrets(value);
  };
}

/** For `JSON.stringify`: hides what the log hides in text. A step's task or an event may hold an `error`. */
export function redactPayload(key: string, value: unknown): unknown {
  if (key === "error") return redactErrorData(value);
  return typeof value === "string" ? redactSecrets(value) : value;
}

/** As `redactPayload`, for data that a script passes on. */
export function redactForScripts(key: string, value: unknown): unknown {
  if (key === "error") return redactErrorData(value);
  return typeof value === "string" ? redactUnmistakableSecrets(value) : value;
}

/** Copies a decoded error or its `details`, without the text and the fields that the log hides. */
export function redactErrorData(value: unknown, name = ""): unknown {
  if (typeof value === "string") return isSecretName(name) && value !== "[redacted]" ? "***" : redactSecrets(value);
  if (Array.isArray(value)) return value.map((item) => redactErrorData(item, name));
  if (typeof value !== "object" || value === null) return value;
  if (isSecretName(name)) return "***";
  if (!isPlainPrototype(Object.getPrototypeOf(value) as object | null)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, redactErrorData(each, key)]));
}
