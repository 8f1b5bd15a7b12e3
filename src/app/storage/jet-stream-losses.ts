/**
 * Finds lost streams at a start, from the streams that survive. An application first writes to the root's log, then
 * creates a kind's shards, then records the kind in the catalog, and then writes to the shards. A later step without an
 * earlier one shows a loss. The later step is always read first, because another replica may be taking these steps now.
 */
import { shardLogsIn } from "../../actors/state/log/catalog.js";
import { catalogLog, DEFAULT_PREFIX, DEFAULT_SHARDS, shardLogs } from "../../actors/state/log/names.js";
import type { Deadline } from "../../base/async/deadline.js";
import { replayLog } from "../../log/backup/image.js";
import type { StreamState } from "../../log/jet-stream-api.js";
import type { Log } from "../../log/log.js";
import type { ResolvedAppOptions } from "../options/options.js";

export interface Streams {
  readonly log: Log;
  /** Resolves to null if the log has no stream. */
  inspect(name: string): Promise<StreamState | null>;
}

const CATALOG = catalogLog(DEFAULT_PREFIX);

/** Returns the names of the lost logs. Reads only the kinds that this replica hosts: it may lack permission for others. */
export async function findLostLogs(
  streams: Streams,
  options: ResolvedAppOptions,
  deadline: Deadline,
): Promise<string[]> {
  const { name: root, actors: kinds = [], clock, failoverMs } = options;
  if (kinds.length === 0) return [];
  const { tables } = (await replayLog(streams.log, CATALOG, { deadline })).replica;
  const recorded = new Set(shardLogsIn(DEFAULT_PREFIX, tables));
  const shardsByKind = await Promise.all(kinds.map(({ name }) => inspectShards(streams, name)));
  const hasWrittenShard = shardsByKind.flat().some(({ state }) => isWritten(state));
  const catalog = await streams.inspect(CATALOG);
  const lost: string[] = [];
  if (hasWrittenShard && !isWritten(catalog)) lost.push(CATALOG);
  if ((hasWrittenShard || isWritten(catalog)) && !isWritten(await streams.inspect(root))) lost.push(root);

  // A server with a new disk gets its streams back empty. So are the shards of a new kind, until each has had an owner.
  const hasNewKind = clock.wallNow() - Number(catalog?.lastTime) / 1e6 < failoverMs;
  for (const shards of shardsByKind) {
    const hadOwners = !hasNewKind && shards.some(({ state }) => isWritten(state));
    for (const { name, state } of shards) {
      const isMissing = hadOwners ? !isWritten(state) : state === null;
      if (isMissing && recorded.has(name)) lost.push(name);
    }
  }
  return lost;
}

/**
 * Whether the root's stream has come back empty. A cluster remembers a stream and its age when its only server loses its
 * disk, whereas a new stream gets a root within `failoverMs`. This shows a loss that no stream has survived.
 */
export function isEmptied(root: StreamState | null, { failoverMs }: ResolvedAppOptions): boolean {
  return root !== null && root.isClustered && root.replicas === 1 && root.last === 0 && root.ageMs > failoverMs;
}

function inspectShards(streams: Streams, kind: string): Promise<{ name: string; state: StreamState | null }[]> {
  const names = shardLogs(DEFAULT_PREFIX, kind, DEFAULT_SHARDS);
  return Promise.all(names.map(async (name) => ({ name, state: await streams.inspect(name) })));
}

function isWritten(state: StreamState | null): boolean {
  return state !== null && state.last > 0;
}
