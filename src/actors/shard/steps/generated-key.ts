/**
 * The idempotency key of a call whose caller gave none. Only that call repeats the key, and only until its timeout, so
 * the key says how long it is needed. Kept for `keysMs`, such keys would soon take more space than the actors.
 *
 * A generated key is U+0001, the call's timeout in seconds, `~`, and a unique text. Callers' keys cannot have this form.
 */

const MARK = "\u0001";
const GENERATED = new RegExp(String.raw`^${MARK}\d{1,10}~`);
/** Covers an attempt that is still on its way when the call ends, and the differences between clocks. */
const MARGIN_MS = 300_000;

export function generatedKey(unique: string, timeoutMs: number): string {
  return `${MARK}${Math.ceil(timeoutMs / 1_000)}~${unique}`;
}

export function isGeneratedKey(key: string): boolean {
  return GENERATED.test(key);
}

/** Returns how long a key is stored. A generated key outlasts its call, even if `keysMs` is shorter. */
export function keptMsOf(key: string, keysMs: number): number {
  if (!isGeneratedKey(key)) return keysMs;
  const timeoutMs = 1_000 * Number.parseInt(key.slice(MARK.length), 10);
  return timeoutMs + Math.min(MARGIN_MS, keysMs);
}
