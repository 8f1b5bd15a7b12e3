/** Opens everything that an application keeps in JetStream. */
import { setTimeout as sleep } from "node:timers/promises";
import { logActors } from "../../actors/state/log/log-actors.js";
import { DEFAULT_PREFIX, DEFAULT_SHARDS, shardLogs } from "../../actors/state/log/names.js";
import type { ActorState } from "../../actors/state/state.js";
import { type Deadline, withDeadline } from "../../base/async/deadline.js";
import { replayLog } from "../../log/backup/image.js";
import {
  JetStreamApi,
  type JetStreamApiOptions,
  type JetStreamConnection,
  type StreamState,
} from "../../log/jet-stream-api.js";
import { PassingFailure } from "../../log/jet-stream-failures.js";
import { jetStreamLogWith } from "../../log/jet-stream-log.js";
import type { Log } from "../../log/log.js";
import { streamOfLog } from "../../tree/protocol/subjects.js";
import { apiPrefixOf } from "../../tree/transport/jet-stream-prefix.js";
import type { Transport } from "../../tree/transport/transport.js";
import type { AppStorage } from "./app-storage.js";
import type { Closers } from "../closers.js";
import { findLostLogs, isEmptied } from "./jet-stream-losses.js";
import { AppStreamPolicy } from "./jet-stream-policy.js";
import { leaveServer, openNats } from "./nats.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { logStorage } from "./storage-log.js";
import { timeoutsOf } from "../options/timeouts.js";

const INSPECTIONS_MAX = 5;
const INSPECT_AGAIN_MS = 1_000;

export async function openJetStream(
  options: ResolvedAppOptions,
  closers: Closers,
  signal: AbortSignal,
): Promise<AppStorage> {
  const transport = await openNats(options, closers, signal);
  const { silenceMs, leaseMs } = timeoutsOf(options);
  const { connection } = transport as Transport & { readonly connection: JetStreamConnection };
  const policy = new AppStreamPolicy(options, () => leaveServer(transport));
  const log = jetStreamLogWith(policy, transport, { silenceMs, leaseMs, replicas: policy.replicas });
  const actors = closers.add(logActors(log));
  const api = { transport, connection, policy, apiPrefix: apiPrefixOf({}), clock: options.clock, random: Math.random };
  // The root meets the same failure later, and reports it.
  await reportStreams(log, api, options, signal).catch(() => signal.throwIfAborted());
  // This only saves time. The root or the host of actors meets the same failure later, and reports it.
  await createActorStreams(log, actors, options, signal).catch(() => signal.throwIfAborted());
  return { transport, log, actors, workflows: undefined };
}

/** Logs where the data is, and which streams are lost. The policy sees each stream, and warns of too few copies. */
function reportStreams(
  log: Log,
  api: Omit<JetStreamApiOptions, "name">,
  options: ResolvedAppOptions,
  signal: AbortSignal,
): Promise<void> {
  const { transport, policy, clock } = api;
  return withDeadline({ signal }, { clock, what: "the inspection of the streams" }, async (deadline) => {
    const inspect = (name: string): Promise<StreamState | null> => inspectPatiently({ ...api, name }, deadline);
    const root = await inspect(options.name);
    logStorage(options, `the JetStream stream ${streamOfLog(transport, options.name)}`, root?.isEmpty ?? true);
    const lost = await findLostLogs({ log, inspect }, options, deadline);
    if (isEmptied(root, options) && !lost.includes(options.name)) {
      const evidence = "it is old but empty, so its server has a new disk, unless no start has ever finished";
      policy?.lost(streamOfLog(transport, options.name), evidence);
    }
    for (const name of lost) {
      policy?.lost(streamOfLog(transport, name), "it is missing or empty, but other streams show that it was in use");
    }
  });
}

/** A start that follows the loss of a server often meets an election. */
async function inspectPatiently(options: JetStreamApiOptions, deadline: Deadline): Promise<StreamState | null> {
  const api = new JetStreamApi(options);
  for (let attempt = 1; ; attempt++) {
    try {
      return await deadline.race(api.inspect());
    } catch (error) {
      if (!(error instanceof PassingFailure) || attempt === INSPECTIONS_MAX) throw error;
    }
    options.policy?.unanswered();
    await deadline.race(sleep(INSPECT_AGAIN_MS));
  }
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
