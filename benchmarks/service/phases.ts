/** Takes a deployment through its phases: without connections, with events, idle, and with connections that change. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Reading } from "../harness/bench.js";
import type { Deployment, Usage } from "./deployment.js";

export interface Plan {
  readonly connections: number;
  /** Heartbeats slow down within this time after a change. */
  readonly settleMs: number;
  readonly idleMs: number;
  /** Load is offered in slices of this length. */
  readonly sliceMs: number;
  /** Slices of the phase with events. */
  readonly slices: number;
  /** Bursts that get the code optimized first, which takes many minutes at the steady rate. */
  readonly warmUpBursts: number;
}

const VALUES_PER_SECOND = 30;
const REPLACEMENTS_PER_SECOND = 10;
/** The report to the group, and the reply. */
const EVENTS_PER_VALUE = 2;
const BURST = { count: 400, ms: 0 };

export async function measurePhases(deployment: Deployment, plan: Plan): Promise<readonly Reading[]> {
  const { connections, settleMs, idleMs, sliceMs: ms, slices } = plan;
  const values = { count: (VALUES_PER_SECOND * ms) / 1_000, ms };
  // A connection that is closed just after its opening might never start.
  const replacements = { count: Math.min(connections, (REPLACEMENTS_PER_SECOND * ms) / 1_000), ms };

  await sleep(settleMs);
  const empty = await deployment.measure("empty", () => sleep(idleMs));
  await deployment.act("connect", { count: connections, ms: ms / 3 });
  for (let burst = 0; burst < plan.warmUpBursts; burst++) await deployment.act("send", BURST);
  await deployment.act("send", values);
  const busy = await deployment.measure("events", async () => {
    for (let slice = 0; slice < slices; slice++) await deployment.act("send", values);
  });
  await sleep(settleMs);
  const idle = await deployment.measure("idle", () => sleep(idleMs));
  const churn = await deployment.measure("churn", () => deployment.act("replace", replacements));

  // An idle connection costs the twin nothing, so a ratio to it would be noise.
  const ofIdleChild = deployment.variant.isPlain
    ? []
    : netCost("an idle child's second", idle, empty, connections * idle.seconds);
  return [
    ...rates("whole service", busy),
    { case: "whole service, server's CPU", unit: "ms/s", value: busy.serverMicros / 1_000 / busy.seconds },
    ...rates("no connections", empty),
    ...netCost("an event", busy, idle, slices * values.count * EVENTS_PER_VALUE),
    ...ofIdleChild,
    ...netCost("a new connection", churn, idle, replacements.count),
  ].map((reading) => Object.assign(reading, { variant: deployment.variant.name }));
}

function rates(name: string, { cpuMicros, messages, seconds }: Usage): readonly Reading[] {
  return [
    { case: `${name}, CPU`, unit: "ms/s", value: cpuMicros / 1_000 / seconds },
    { case: `${name}, messages`, unit: "1/s", value: messages / seconds },
  ];
}

/** Returns the cost of one of `count` items, without what the phase `base` uses in the same time. */
function netCost(name: string, used: Usage, base: Usage, count: number): readonly Reading[] {
  const net = (key: keyof Usage): number => (used[key] - (base[key] * used.seconds) / base.seconds) / count;
  return [
    { case: `${name}, CPU`, unit: "µs", value: net("cpuMicros") },
    { case: `${name}, messages`, unit: "messages", value: net("messages") },
  ];
}
