/**
 * Finds lost streams at a start, from the streams that survive. An application creates a kind's shards, and writes to the
 * root's log. It then records the kind in the catalog, and then writes to the shards. A later step without an earlier one
 * shows a loss. The later step is always read first, because another replica may be taking these steps now.
 */
import { catalogLog, DEFAULT_PREFIX, DEFAULT_SHARDS, shardLogs } from "../../actors/state/log/names.js";
import { shardLogsOf } from "../../actors/state/log/shard-list.js";
import type { Deadline } from "../../base/async/deadline.js";
import { LogUnavailableError } from "../../base/errors.js";
import type { StreamState } from "../../log/jet-stream-api.js";
import type { Log } from "../../log/log.js";
import type { ResolvedAppOptions } from "../options/options.js";

/** Null if the log has no stream, and undefined if that could not be found out. */
export type Inspected = StreamState | null | undefined;

export interface Streams {
  readonly log: Log;
  inspect(name: string): Promise<Inspected>;
}

interface Shard {
  readonly name: string;
  readonly state: Inspected;
}

const CATALOG = catalogLog(DEFAULT_PREFIX);

export function lossError(logs: readonly string[], app: string): LogUnavailableError {
  const reason = `JetStream has lost the data of ${logs.length === 1 ? "its stream" : `${logs.length} streams`}`;
  const command = `fractal-tree accept-loss ${logs.join(" ")} --tree ${app}`;
  const remedy = `check the disks of the NATS servers and restore a backup, or run "${command}" to go on without that data`;
  return new LogUnavailableError(logs[0] ?? app, reason, remedy);
}

/** Returns the names of the lost logs. Reads only the kinds that this replica hosts: it may lack permission for others. */
export async function findLostLogs(
  streams: Streams,
  options: ResolvedAppOptions,
  deadline: Deadline,
): Promise<string[]> {
  const { name: rootLog, actors: kinds = [] } = options;
  if (kinds.length === 0 && !isBlank(await streams.inspect(rootLog))) return [];
  const hasKinds = kinds.length > 0 && isWritten(await streams.inspect(CATALOG));
  const recorded = new Set(hasKinds ? await shardLogsOf(streams.log, DEFAULT_PREFIX, deadline) : []);
  const shardsByKind = await Promise.all(kinds.map(({ name }) => inspectShards(streams, name)));
  const shards = shardsByKind.flat().map(({ state }) => state);
  const catalog = await streams.inspect(CATALOG);
  const root = await streams.inspect(rootLog);
  const all = [root, catalog, ...shards];

  const lost: string[] = [];
  if (shards.some(isWritten) && isBlank(catalog)) lost.push(CATALOG);
  // Empty streams on other servers too show a first start that was interrupted.
  const hasLostAll = isEmptied(root, all, options) && all.every((each) => !each || each.server === root?.server);
  if (isBlank(root) && (all.some(isWritten) || hasLostAll)) lost.push(rootLog);

  const hasNewKind = options.clock.wallNow() - Number(catalog?.lastTime) / 1e6 < options.failoverMs;
  for (const ofKind of shardsByKind) {
    const hadOwners = !hasNewKind && ofKind.some(({ state }) => isWritten(state));
    for (const { name, state } of ofKind) {
      const isLost = state === null || (hadOwners && isEmptied(state, all, options));
      if (isLost && recorded.has(name)) lost.push(name);
    }
  }
  return lost;
}

/**
 * Whether a stream may have come back empty: a cluster remembers a stream and its age when its only server loses its disk.
 * Any other empty stream has never had a leader, and so has one whose server still has records of another stream.
 */
function isEmptied(state: Inspected, all: readonly Inspected[], { failoverMs }: ResolvedAppOptions): boolean {
  if (!state?.isClustered || state.replicas > 1 || state.last > 0 || state.ageMs <= failoverMs) return false;
  return !all.some((other) => isWritten(other) && other?.replicas === 1 && other.server === state.server);
}

function inspectShards(streams: Streams, kind: string): Promise<Shard[]> {
  const names = shardLogs(DEFAULT_PREFIX, kind, DEFAULT_SHARDS);
  return Promise.all(names.map(async (name) => ({ name, state: await streams.inspect(name) })));
}

function isWritten(state: Inspected): boolean {
  return (state?.last ?? 0) > 0;
}

function isBlank(state: Inspected): boolean {
  return state === null || state?.last === 0;
}
