/** Opens everything that an application keeps in JetStream. */
import { setTimeout as sleep } from "node:timers/promises";
import { logActors } from "../../actors/state/log/log-actors.js";
import { DEFAULT_PREFIX, DEFAULT_SHARDS, shardLogs } from "../../actors/state/log/names.js";
import type { ActorState } from "../../actors/state/state.js";
import { type Deadline, withDeadline } from "../../base/async/deadline.js";
import { replayLog } from "../../log/backup/image.js";
import { JetStreamApi, type JetStreamApiOptions, type JetStreamConnection } from "../../log/jet-stream-api.js";
import { PassingFailure } from "../../log/jet-stream-failures.js";
import { jetStreamLogWith } from "../../log/jet-stream-log.js";
import type { Log } from "../../log/log.js";
import { streamOfLog } from "../../tree/protocol/subjects.js";
import { apiPrefixOf } from "../../tree/transport/jet-stream-prefix.js";
import type { Transport } from "../../tree/transport/transport.js";
import type { AppStorage } from "./app-storage.js";
import type { Closers } from "../closers.js";
import { findLostLogs, type Inspected, lossError } from "./jet-stream-losses.js";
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
  const log = jetStreamLogWith(policy, transport, { silenceMs, leaseMs, ...options.parts.jetStream });
  const actors = closers.add(logActors(log));
  const api = { transport, connection, policy, apiPrefix: apiPrefixOf({}), clock: options.clock, random: Math.random };
  // The root meets the same failure later, and reports it.
  const lost = await inspectStreams(log, api, options, signal).catch(() => signal.throwIfAborted());
  if (lost !== undefined && lost.length > 0) throw lossError(lost, options.name);
  await createActorStreams(log, actors, options, signal);
  return { transport, log, actors, workflows: undefined, revoked: policy.lost };
}

/** Logs where the data is, and returns the lost logs. The policy sees each stream, and warns of too few copies. */
function inspectStreams(
  log: Log,
  api: Omit<JetStreamApiOptions, "name">,
  options: ResolvedAppOptions,
  signal: AbortSignal,
): Promise<string[]> {
  const { transport, clock } = api;
  return withDeadline({ signal }, { clock, what: "the inspection of the streams" }, async (deadline) => {
    // Nothing works without the root's stream, whereas the other shards serve while one is out of reach.
    const inspect = (name: string): Promise<Inspected> =>
      inspectPatiently({ ...api, name }, name === options.name ? Infinity : INSPECTIONS_MAX, deadline);
    const root = await inspect(options.name);
    if (root === undefined) return [];
    logStorage(options, `the JetStream stream ${streamOfLog(transport, options.name)}`, root?.isEmpty ?? true);
    return await findLostLogs({ log, inspect }, options, deadline);
  });
}

/** A start that follows the loss of a server often meets an election. */
async function inspectPatiently(
  options: JetStreamApiOptions,
  attemptsMax: number,
  deadline: Deadline,
): Promise<Inspected> {
  const api = new JetStreamApi(options);
  for (let attempt = 1; ; attempt++) {
    try {
      return await deadline.race(api.inspect());
    } catch (error) {
      if (!(error instanceof PassingFailure) || attempt === attemptsMax) return undefined;
    }
    options.policy?.unanswered();
    await deadline.race(sleep(INSPECT_AGAIN_MS));
  }
}

/**
 * A new stream gets no leader until it is `silenceMs` old, because it may replace a deleted one whose leader still runs.
 * The root, the catalog of kinds and the shards start one after the other, so each would wait that long. Reading a log
 * creates its stream, which lets the three waits overlap. It also makes a recorded shard without a stream a sign of loss.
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
