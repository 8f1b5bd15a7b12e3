/** `startApp`: assembles a replica from the public parts. It has no scheduler, lease or protocol of its own. */
import { deadlineOf } from "../base/async/deadline.js";
import { textOf, toError } from "../base/mishaps.js";
import type { App } from "./api.js";
import { checkParts } from "./replica/check-parts.js";
import { missingCriticalChild } from "./replica/children.js";
import { Closers } from "./closers.js";
import { type AppOptions, resolveAppOptions, type ResolvedAppOptions } from "./options/options.js";
import { Replica } from "./replica/replica.js";
import type { AppStorage } from "./storage/app-storage.js";
import { openStorage } from "./storage/storage.js";
import { OVERDUE_SHARE } from "../base/start-observer.js";
import { runtimeOf } from "../node-api/runtime-of.js";
import { replicaContextOf } from "../node-api/replica-context.js";

/** A replica whose start has failed has no work to finish. */
const ABANDON_MS = 2_000;

/**
 * Starts one replica of an application, and resolves when it can serve. Every replica runs the same code and hosts
 * actors, task handlers and workflows. One of them is also the root. A start that fails closes all that it opened.
 *
 * @throws InvalidOptionError; StateManagerError, RaftMemberError or TransportUnavailableError if the storage or NATS
 * cannot be used; WaitTimeoutError after `startTimeoutMs`
 * @example
 * ```ts
 * await using app = await startApp({ name: "shop", storage: "file:./data" });
 * await app.store.put("greeting", "hello");
 * ```
 */
export function startApp<Inputs>(options: AppOptions<Inputs>): Promise<App> {
  return startReplica(options as AppOptions, openStorage);
}

export async function startReplica(options: AppOptions, open: typeof openStorage): Promise<App> {
  const resolved = resolveAppOptions(options);
  await checkParts(resolved);
  const { name, logger, clock, startTimeoutMs: timeoutMs, signal } = resolved;
  signal?.throwIfAborted();
  const closers = new Closers(clock, (error) =>
    logger.warn({ event: "app.closeFailed", app: name, err: toError(error) }, textOf(error)),
  );
  let replica: Replica | undefined;
  const why = (): string => whyNotStarted(resolved, replica);
  using deadline = deadlineOf({ timeoutMs, ...(signal && { signal }) }, { clock, what: `the start of ${name}`, why });
  const overdue = clock.setTimeout(() => replica?.releaseInvocations(), OVERDUE_SHARE * timeoutMs);
  try {
    const storage = await open(resolved, closers, deadline.signal);
    replica = new Replica(resolved, storage, closers);
    announceStopTo(storage, replica);
    await replica.start(deadline.signal);
    return replica;
  } catch (error) {
    await (replica?.stop({ timeoutMs: ABANDON_MS }) ?? closers.closeAll(ABANDON_MS));
    throw error;
  } finally {
    clock.clearTimeout(overdue);
  }
}

function announceStopTo({ announceStop }: AppStorage, { node }: Replica): void {
  const life = replicaContextOf(runtimeOf(node).core)?.life;
  life?.onPhase(() => {
    if (life.isLeaving) announceStop?.();
  });
}

function whyNotStarted({ address, canBeRoot, parts }: ResolvedAppOptions, replica: Replica | undefined): string {
  if (replica === undefined && address.kind === "folder")
    return "its folder has not been read yet; raise startTimeoutMs if the folder is large or its disk is slow";
  const copies = address.kind === "jetstream" ? (parts.jetStream?.replicas ?? 1) : 1;
  if (replica === undefined && copies > 1)
    return `its storage does not answer, or cannot keep ${copies} copies; check that ${copies} servers with JetStream run, or lower parts.jetStream.replicas`;
  if (replica === undefined && address.kind === "jetstream" && parts.jetStream?.replicas === undefined)
    return "its storage does not answer, or is a cluster that cannot keep 3 copies; check that its servers run, or lower parts.jetStream.replicas";
  if (replica === undefined) return "its storage does not answer; check that it runs, and the option storage";
  if (replica.node.state === "SYNCHRONIZED")
    return "it has reached the root, but its actors, workflows, task handlers or children have not started yet";
  const missing = missingCriticalChild(replica.node);
  if (missing !== undefined) return `its critical child ${missing} does not start: ${replica.health.why}`;
  return canBeRoot
    ? `it reaches no root: ${replica.health.why}`
    : "no replica that can be the root is running; start one, or leave out canBeRoot: false";
}
