/**
 * Keeps a user's calls away from the keys in which the library stores runs, checkpoints and the shared state of
 * workstreams. Otherwise a program that empties its store would delete them.
 *
 * All keys below `ft/` are _reserved_: a user cannot write one. The _library's keys_ among them are also hidden. A
 * user's own key below `ft/` from an earlier release can still be read, listed and deleted, so that it can be moved.
 *
 * The keys of a group of workstreams are the library's too, but lie below `workstreams/`, where users may have keys.
 * So only the form of a group's id is reserved there, and a call that names the id can still read.
 */
import { CHECKPOINTS_PREFIX, WORKFLOWS_PREFIX } from "../../../machines/store/ledger.js";
import { RequestRefusedError } from "../../base/errors.js";

const RESERVED_PREFIX = "ft/";
const LIBRARY_PREFIXES = [CHECKPOINTS_PREFIX, WORKFLOWS_PREFIX] as const;
/** A group's id is a token, which counts from the time in microseconds, and a nonce if the group has workspaces. */
const GROUP_PREFIX = /^workstreams\/\d{16}(?:-[\da-f]{16})?\//;

function libraryPrefixOf(key: string): string | undefined {
  return LIBRARY_PREFIXES.find((prefix) => key.startsWith(prefix)) ?? groupPrefixOf(key);
}

/** Returns the prefix of the group of workstreams to which the key belongs, if any. */
export function groupPrefixOf(key: unknown): string | undefined {
  return typeof key === "string" ? GROUP_PREFIX.exec(key)?.[0] : undefined;
}

export function isLibraryKey(key: string): boolean {
  return libraryPrefixOf(key) !== undefined;
}

/** Returns where a list goes on after this key, without reading the rest of the library's keys beside it. */
export function pastLibraryKeys(key: string): string {
  const prefix = libraryPrefixOf(key);
  if (prefix === undefined) return key;
  const end = `${prefix}\uffff`;
  return key < end ? end : key;
}

/** Leaves a key that is no string to the other checks. @throws RequestRefusedError */
export function checkUserKey(key: unknown, use: unknown = "get"): void {
  if (typeof key !== "string") return;
  const group = groupPrefixOf(key);
  if (group !== undefined && (use === "put" || use === "delete")) throw reservedKey(key, group);
  if (key.startsWith(RESERVED_PREFIX) && (use === "put" || isLibraryKey(key))) throw reservedKey(key, RESERVED_PREFIX);
}

function reservedKey(key: string, prefix: string): RequestRefusedError {
  const rule = `must not begin with ${prefix}, which is reserved for the library`;
  const message = `key ${rule}, got ${key}: use another prefix`;
  return new RequestRefusedError({ code: "INVALID_KEY", message, details: { field: "key", value: key, rule } });
}
