/**
 * Dispatchers are the processes that start workflow runs for schedules; the root may have no access to those runs.
 *
 * Each has a bounded number of deliveries. Schedules that find no free dispatcher wait in their group's table, without
 * a timer.
 */
import type { DeliveryWork } from "./requests.js";
import { type DeliveryRow, FORMAT, type ScheduleTables } from "./tables.js";

const DELIVERIES_MAX = 16;

/** How long a dispatcher has to report, in milliseconds. */
export const DELIVERY_MS = 30_000;

/** The table of the schedules that wait for a dispatcher. The alarm that serves them has the same name. */
export function waitingTable(group: string): string {
  return `waiting ${group}`;
}

export function hasDispatcher(tables: ScheduleTables, group: string): boolean {
  return tables.size(`dispatchers ${group}`) > 0;
}

export function noDispatcher(group: string): string {
  const options = group === "default" ? "workflows" : `workflows, group: ${JSON.stringify(group)}`;
  return `no running process can start its workflow: call schedules(node, { ${options} }) in one`;
}

export function freeDispatchers(tables: ScheduleTables, group: string): readonly string[] {
  const load = (lease: string): number => tables.size(`assigned ${lease}`);
  const free = tables.keys(`dispatchers ${group}`).filter((lease) => load(lease) < DELIVERIES_MAX);
  return free.toSorted((one, other) => load(one) - load(other));
}

export function join(tables: ScheduleTables, lease: string, group: string): void {
  tables.set(`dispatchers ${group}`, lease, true);
  tables.set("groups", lease, group);
  serveWaiting(tables, group);
}

/** Removes a dispatcher, and has its deliveries assigned again. */
export function leave(tables: ScheduleTables, lease: string): void {
  const group = tables.get("groups", lease) as string | undefined;
  if (group === undefined) return;
  tables.delete("groups", lease);
  tables.delete(`dispatchers ${group}`, lease);
  for (const name of tables.keys(`assigned ${lease}`)) {
    if (tables.isTooNew(name)) continue;
    release(tables, name);
    tables.wakeSchedule(name, tables.nowMs);
  }
}

/** Gives work to a dispatcher of the group, or has the schedule wait for one. Each failure moves on to another. */
export function assign(tables: ScheduleTables, name: string, group: string, work: DeliveryWork, preferred = ""): void {
  const free = freeDispatchers(tables, group);
  const lease = free.includes(preferred) ? preferred : free[(tables.state(name).retry?.failures ?? 0) % free.length];
  if (lease === undefined) {
    tables.set(waitingTable(group), name, true);
    if (!hasDispatcher(tables, group)) tables.report({ type: "schedule.blocked", name, problem: noDispatcher(group) });
    return tables.wakeSchedule(name, null);
  }
  const token = tables.token();
  const delivery: DeliveryRow = { format: FORMAT, lease, group, token, deadlineMs: tables.nowMs + DELIVERY_MS, work };
  tables.set("deliveries", name, delivery);
  tables.set(`assigned ${lease}`, name, true);
  if (work.phase === "create") tables.update(name, { abandoned: work.tick.id });
  tables.tell(lease, { type: "delivery.assigned", name, token, work });
  tables.wakeSchedule(name, delivery.deadlineMs);
}

/** Ends the schedule's delivery, if it has one. A later report on it changes nothing. */
export function release(tables: ScheduleTables, name: string): void {
  const delivery = tables.delivery(name);
  if (delivery === undefined) return;
  tables.delete("deliveries", name);
  tables.delete(`assigned ${delivery.lease}`, name);
  serveWaiting(tables, delivery.group);
}

function serveWaiting(tables: ScheduleTables, group: string): void {
  if (tables.size(waitingTable(group)) > 0) tables.setAlarm(waitingTable(group), tables.nowMs);
}
