/** The rules for ids and other names that every engine can store, and the order in which ids are listed. */
import { InvalidOptionError } from "../../base/errors.js";
import type { WakeTime } from "./state.js";

/** Two such names fit into one entry of a PostgreSQL index. */
export const NAME_BYTES_MAX = 1_024;

/** Whether a string can be an id, a key or a queue's name: 1 to 1,024 bytes of UTF-8, without NUL or lone surrogates. */
export function isStorableName(name: unknown): name is string {
  if (typeof name !== "string" || name === "" || name.includes("\0") || !name.isWellFormed()) return false;
  return name.length * 3 <= NAME_BYTES_MAX || Buffer.byteLength(name) <= NAME_BYTES_MAX;
}

/** Orders ids by code point, as PostgreSQL's collation "C" does. Use it to merge the pages of several hosts. */
export function compareIds(left: string, right: string): number {
  const length = Math.min(left.length, right.length);
  for (let at = 0; at < length; at++) {
    if (left.charCodeAt(at) !== right.charCodeAt(at)) return (left.codePointAt(at) ?? 0) - (right.codePointAt(at) ?? 0);
  }
  return left.length - right.length;
}

const SHARDS_MAX = 1_024;

/** @throws InvalidOptionError */
export function shardCount(shards: number): number {
  if (Number.isInteger(shards) && shards >= 1 && shards <= SHARDS_MAX) return shards;
  throw new InvalidOptionError("shards", shards, `a whole number from 1 to ${SHARDS_MAX}`);
}

/** @throws InvalidOptionError */
export function assertShard(shard: number, shards: number): void {
  if (Number.isInteger(shard) && shard >= 0 && shard < shards) return;
  throw new InvalidOptionError("shard", shard, `a whole number from 0 to ${shards - 1}`);
}

export function compareWakeTimes(left: WakeTime, right: WakeTime): number {
  return left.wakeAtMs - right.wakeAtMs || compareIds(left.id, right.id);
}
