/** Opens everything that an application keeps in JetStream. */
import { logActors } from "../actors/state/log/log-actors.js";
import { DEFAULT_PREFIX, DEFAULT_SHARDS, shardLogs } from "../actors/state/log/names.js";
import type { ActorState } from "../actors/state/state.js";
import { unlessAborted } from "../base/async/abort.js";
import { withDeadline } from "../base/async/deadline.js";
import { replayLog } from "../log/backup/image.js";
import { JetStreamApi, type JetStreamConnection } from "../log/jet-stream-api.js";
import { jetStreamLog } from "../log/jet-stream-log.js";
import type { Log } from "../log/log.js";
import { apiPrefixOf } from "../tree/transport/jet-stream-prefix.js";
import type { Transport } from "../tree/transport/transport.js";
import type { AppStorage } from "./app-storage.js";
import type { Closers } from "./closers.js";
import { openNats } from "./nats.js";
import type { ResolvedAppOptions } from "./options.js";
import { logStorage } from "./storage-log.js";
import { timeoutsOf } from "./timeouts.js";

export async function openJetStream(
  options: ResolvedAppOptions,
  closers: Closers,
  signal: AbortSignal,
): Promise<AppStorage> {
  const transport = await openNats(options, closers, signal);
  const { silenceMs, leaseMs } = timeoutsOf(options);
  const log = jetStreamLog(transport, { silenceMs, leaseMs });
  const actors = closers.add(logActors(log));
  // The root meets the same failure later, and reports it.
  await unlessAborted(logStream(transport, options), signal).catch(() => signal.throwIfAborted());
  // This only saves time. The root or the host of actors meets the same failure later, and reports it.
  await createActorStreams(log, actors, options, signal).catch(() => signal.throwIfAborted());
  return { transport, log, actors, workflows: undefined };
}

async function logStream(transport: Transport, options: ResolvedAppOptions): Promise<void> {
  const { name, clock } = options;
  const { connection } = transport as Transport & { readonly connection: JetStreamConnection };
  const api = new JetStreamApi({ name, transport, connection, apiPrefix: apiPrefixOf({}), clock, random: Math.random });
  const state = await api.inspect();
  logStorage(options, `the JetStream stream ${api.stream}`, state?.isEmpty ?? true);
}

/**
 * A new stream gets no leader until it is `silenceMs` old, because it may replace a deleted one whose leader still runs.
 * The root, the catalog of kinds and the shards start one after the other, so each would wait that long. Reading a log
 * creates its stream, which lets the three waits overlap.
 */
async function createActorStreams(
  log: Log,
  state: ActorState,
  { actors: kinds = [], clock }: ResolvedAppOptions,
  signal: AbortSignal,
): Promise<void> {
  for (const { name: kind } of kinds) {
    if (await state.has?.(kind, { clock, signal })) continue;
    await withDeadline({ signal }, { clock, what: `the creation of the streams of ${kind}` }, (deadline) =>
      Promise.all(shardLogs(DEFAULT_PREFIX, kind, DEFAULT_SHARDS).map((name) => replayLog(log, name, { deadline }))),
    );
  }
}
