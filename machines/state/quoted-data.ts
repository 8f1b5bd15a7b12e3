/**
 * Takes users' data out of the messages of stored errors. Up to 0.12.0, the message of a thrown object was its JSON, and that
 * of an invalid sleep quoted the value. Such errors are still stored, and so are texts that were made from their messages.
 *
 * A _quote_ is the part of a message that holds the data. It is replaced by the data's shape when the error is read.
 */
import type { StoredError } from "./stored-error.js";
import { shapeOf } from "./value-shape.js";

interface Quote {
  readonly text: string;
  readonly shape: string;
}

/** A text that was shortened holds only the start of a quote, and is recognized by so many characters of it. */
const QUOTE_START_LENGTH = 12;
const SLEPT_VALUE = /, got (?!an? |bytes$|null$).*$/s;

/** Returns the error, with its causes and parts, without quotes. An error that has none is returned as it is. */
export function unquoted<Stored extends StoredError>(error: Stored): Stored {
  if (quotesIn(error).length === 0) return error;
  const { message, stack, cause, errors } = error;
  const details = error.details ?? (isBareJson(error) ? parsed(message) : undefined);
  return {
    ...error,
    message: unquotedText(message, error),
    ...(stack !== undefined && { stack: unquotedText(stack, error) }),
    ...(details !== undefined && { details }),
    ...(cause && { cause: unquoted(cause) }),
    ...(errors && { errors: errors.map(unquoted) }),
  };
}

/** Returns the error's message without its quotes. */
export function unquotedMessage(error: StoredError | undefined): string | undefined {
  return error && unquotedText(error.message, error);
}

/** Returns a text that may have been made from the error's message, without the error's quotes. */
export function unquotedText(text: string, error: StoredError | null | undefined): string {
  return error ? quotesIn(error).reduce(withoutQuote, text) : text;
}

function withoutQuote(text: string, { text: quote, shape }: Quote): string {
  if (text.includes(quote)) return text.replaceAll(quote, () => shape);
  const start = text.indexOf(quote.slice(0, QUOTE_START_LENGTH));
  return start === -1 ? text : text.slice(0, start) + shape;
}

function quotesIn(error: StoredError): readonly Quote[] {
  const inner = [...(error.cause ? [error.cause] : []), ...(error.errors ?? [])];
  const own = ownQuoteOf(error);
  return [...(own === null ? [] : [own]), ...inner.flatMap(quotesIn)];
}

function ownQuoteOf(error: StoredError): Quote | null {
  const { message, code, details } = error;
  if (repeatsDetails(error)) return { text: message, shape: shapeOf(details) };
  if (isBareJson(error)) return { text: message, shape: shapeOf(parsed(message) ?? {}) };
  const slept = code === "INVALID_SLEEP" ? SLEPT_VALUE.exec(message) : null;
  return slept === null ? null : { text: slept[0], shape: ", got another value" };
}

function repeatsDetails({ message, stack, details }: StoredError): boolean {
  if (typeof details !== "object" || details === null || message === "") return false;
  const json = jsonOf(details);
  if (message === json) return true;
  // Only an `Error` has a stack. The JSON of another object may be shortened, and a storage may have reordered its fields.
  if (stack !== undefined || Reflect.get(details, "message") === message) return false;
  return message.startsWith(json.slice(0, 2)) || (Array.isArray(details) && message === details.join());
}

/** A durable actor has stored such an error without its details. */
function isBareJson({ name, message, stack, details }: StoredError): boolean {
  return name === undefined && stack === undefined && details === undefined && message.startsWith('{"');
}

/** The details of an error that a user has made by hand may hold a bigint. */
function jsonOf(details: object): string {
  return JSON.stringify(details, (_, each: unknown) => (typeof each === "bigint" ? String(each) : each));
}

/** Returns undefined for JSON that was shortened. */
function parsed(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}
