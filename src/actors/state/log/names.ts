/** The names of the logs that hold actors: one catalog of kinds, and one log for each shard of each kind. */
import { known, list, record } from "../../../base/option-checks.js";
import { assertToken } from "../../../tree/protocol/path.js";
import { shardCount } from "../names.js";

export const DEFAULT_PREFIX = "actors";
export const DEFAULT_SHARDS = 8;

export interface ActorLogOptions {
  /** The number of shards of a new kind, 1 to 1,024. Each shard is one log. A kind keeps its number. @default 8 */
  readonly shards?: number;
  /** The first token of the logs' names. States with different prefixes share nothing. @default "actors" */
  readonly prefix?: string;
}

export function catalogLog(prefix: string): string {
  return `${prefix}.kinds`;
}

export function shardLog(prefix: string, kind: string, shard: number): string {
  return `${prefix}.${kind}.${shard}`;
}

export function shardLogs(prefix: string, kind: string, shards: number): string[] {
  return Array.from({ length: shards }, (_, shard) => shardLog(prefix, kind, shard));
}

/**
 * Returns the names of the logs in which `logActors` keeps these kinds, for the `logs` option of `natsPermissions`.
 *
 * @throws InvalidOptionError, InvalidPathError
 * @example
 * ```ts
 * const logs = actorLogNames(["order"], { shards: 2 }); // actors.kinds, actors.order.0, actors.order.1
 * ```
 */
export function actorLogNames(kinds: readonly string[], options: ActorLogOptions = {}): string[] {
  known("options", record("options", options), ["shards", "prefix"]);
  const { prefix = DEFAULT_PREFIX, shards = DEFAULT_SHARDS } = options;
  assertToken("prefix", prefix);
  shardCount(shards);
  for (const kind of list("kinds", kinds)) assertToken("kinds", kind);
  return [catalogLog(prefix), ...kinds.flatMap((kind) => shardLogs(prefix, kind, shards))];
}
