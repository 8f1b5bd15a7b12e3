/** What is read from nodes when metrics are collected. Between two collections it costs nothing. */
import type { CountQuestion, KindTally } from "../../actors/live/messages.js";
import { abandonedHandlersOf } from "../../tree/node/core/abandoned-handlers.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import { liveAnswers } from "../../actors/directory/live-protocol.js";
import type { Node } from "../../node-api/node.js";
import { PoolRuntime } from "../../pools/pool-runtime.js";
import { NodeRuntime } from "../../tree/node/runtime.js";
import { schedulesHealth, tasksHealth } from "../../coordination/client/job-health.js";
import { hasOwnHost } from "../../coordination/host/own-host.js";
import { stores } from "../../coordination/store/store.js";
import { tasks } from "../../tasks/tasks.js";
import { queuedRunCounters } from "../../workflows/orchestration/queued-runs.js";
import type { MetricName } from "./catalogue.js";
import { callCountsOf } from "../../actors/cluster/calls/call-counts.js";
import { concurrencyOf } from "../../tree/node/core/handler-limits.js";

export type Reading = readonly [metric: MetricName, value: number, ...labels: string[]];

/** Well below the 10 s after which Prometheus gives up a scrape, milliseconds. */
const HOST_TIMEOUT_MS = 3_000;
const HOST_DOWN: readonly Reading[] = [["host.up", 0]];
const ALL_LIVE_ACTORS: CountQuestion = { type: "count", kind: null, states: [], tags: [], marksCrashes: false };

/** Hosts that owe an answer. They are not asked again: questions would pile up during an outage. */
const asked = new WeakMap<Node, Promise<readonly Reading[]>>();

export async function readGauges(node: Node): Promise<readonly Reading[]> {
  return [
    ...ofNode(node),
    ...ofAbandonedHandlers(node),
    ...ofActorCalls(node),
    ...ofLiveActors(node),
    ...ofRuns(node),
    ...(hasOwnHost(node) ? await (asked.get(node) ?? askHost(node)) : []),
  ];
}

function* ofNode(node: Node): Iterable<Reading> {
  const { status } = node;
  const core = coreOf(node);
  const runtime = core?.owner;
  const inPool = runtime instanceof PoolRuntime ? runtime.pool.waiting.size : 0;
  const troubles = runtime instanceof NodeRuntime ? runtime.troubles?.fields : undefined;
  const ownTroubles = Number(Boolean(troubles?.trouble));
  yield ["nodes", 1, status.state];
  yield ["nodes.disconnected", Number(!status.connected)];
  yield ["nodes.troubled", ownTroubles];
  yield ["handlers.running", status.running];
  yield ["handlers.queued", status.queued + inPool];
  if (core !== undefined) yield ["handlers.limit", concurrencyOf(core)];
  // A candidate for the root has no epoch until it leads.
  if (status.path.includes(".") || status.epoch === "") return;
  yield ["root.nodes", status.nodes];
  yield ["root.available_nodes", status.available];
  yield ["root.troubled_nodes", ownTroubles + (troubles?.troubledBelow ?? 0)];
  yield ["root.epoch", Number(status.epoch)];
}

/** The recorder adds up readings with the same labels. */
function ofAbandonedHandlers(node: Node): readonly Reading[] {
  const core = coreOf(node);
  const handlers = core === undefined ? [] : abandonedHandlersOf(core);
  return handlers.map(({ kind, name }) => ["handlers.abandoned", 1, kind, name]);
}

function ofActorCalls(node: Node): readonly Reading[] {
  const core = coreOf(node);
  const counts = core === undefined ? [] : callCountsOf(core);
  return counts.map(([kind, count]) => ["actor.calls.pending", count, kind]);
}

function* ofLiveActors(node: Node): Iterable<Reading> {
  const core = coreOf(node);
  const tallies = (core && liveAnswers.get(core)?.read(ALL_LIVE_ACTORS)) as readonly KindTally[] | undefined;
  for (const { kind, total, byState } of tallies ?? []) {
    yield ["live.actors", total, kind];
    for (const [state, count] of byState) yield ["live.states", count, kind, state];
  }
}

function ofRuns(node: Node): readonly Reading[] {
  const count = queuedRunCounters.get(node);
  return count === undefined ? [] : [["runs.queued", count()]];
}

function askHost(node: Node): Promise<readonly Reading[]> {
  const answer = new Promise<readonly Reading[]>((resolve) => {
    const timer = node.clock.setTimeout(() => resolve(HOST_DOWN), HOST_TIMEOUT_MS);
    const settle = (readings: readonly Reading[]): void => {
      node.clock.clearTimeout(timer);
      asked.delete(node);
      resolve(readings);
    };
    ofServices(node).then(settle, () => settle(HOST_DOWN));
  });
  asked.set(node, answer);
  return answer;
}

async function ofServices(node: Node): Promise<readonly Reading[]> {
  const here = { at: node.path };
  const [board, store, ...more] = await Promise.all([
    tasks(node, here).stats(),
    stores(node, here).health(),
    ofTaskLimits(node),
    ofSchedules(node),
  ]);
  return [
    ["host.up", 1],
    ...Object.entries(board.tasks).map(([state, count]): Reading => ["tasks", count, state]),
    ["tasks.unrunnable", board.unrunnable],
    ["tasks.longest_wait", board.longestWaitMs / 1_000],
    ["workers", board.workers],
    ["workers.slots", board.slots],
    ["workers.used_slots", board.used],
    ["store.keys", store.keys],
    ["store.size", store.bytes],
    ...more.flat(),
  ];
}

async function ofTaskLimits(node: Node): Promise<readonly Reading[]> {
  const health = await tasksHealth(node, node.path);
  return [
    ["tasks.unfinished", health.unfinished],
    ["tasks.unfinished_max", health.tasksMax],
    ["tasks.backlog", health.backlog ?? 0],
    ["tasks.behind_old_rate", health.behindOldRate],
  ];
}

async function ofSchedules(node: Node): Promise<readonly Reading[]> {
  const health = await schedulesHealth(node, node.path);
  const { total, paused, blocked, longestDelayMs } = health;
  return [
    ["schedules", total - paused - blocked.count, "active"],
    ["schedules", blocked.count, "blocked"],
    ["schedules", paused, "paused"],
    ["schedules.longest_delay", longestDelayMs / 1_000],
  ];
}
