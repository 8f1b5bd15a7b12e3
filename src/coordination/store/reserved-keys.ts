/**
 * Keeps a user's calls away from the keys in which the library stores runs and checkpoints. Otherwise a program that
 * empties its store would delete them.
 *
 * All keys below `ft/` are _reserved_: a user cannot write one. The _library's keys_ among them are also hidden. A
 * user's own key below `ft/` from an earlier release can still be read, listed and deleted, so that it can be moved.
 */
import { CHECKPOINTS_PREFIX, WORKFLOWS_PREFIX } from "../../../machines/store/ledger.js";
import { RequestRefusedError } from "../../base/errors.js";

const RESERVED_PREFIX = "ft/";
const LIBRARY_PREFIXES = [CHECKPOINTS_PREFIX, WORKFLOWS_PREFIX] as const;

export function isLibraryKey(key: string): boolean {
  return LIBRARY_PREFIXES.some((prefix) => key.startsWith(prefix));
}

/** Returns where a list goes on after this key, without reading the rest of the library's keys beside it. */
export function pastLibraryKeys(key: string): string {
  const prefix = LIBRARY_PREFIXES.find((each) => key.startsWith(each));
  if (prefix === undefined) return key;
  const end = `${prefix}\uffff`;
  return key < end ? end : key;
}

/** Leaves a key that is no string to the other checks. @throws RequestRefusedError */
export function checkUserKey(key: unknown, use: unknown = "get"): void {
  if (typeof key !== "string" || !key.startsWith(RESERVED_PREFIX)) return;
  if (use !== "put" && !isLibraryKey(key)) return;
  const rule = `must not begin with ${RESERVED_PREFIX}, which is reserved for the library`;
  const message = `key ${rule}, got ${key}: use another prefix`;
  throw new RequestRefusedError({ code: "INVALID_KEY", message, details: { field: "key", value: key, rule } });
}
