/** The rules for shards, and the order in which ids are listed. */
import { InvalidOptionError } from "../../base/errors.js";
import type { WakeTime } from "./state.js";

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
