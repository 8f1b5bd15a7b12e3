/** Reads the health of a host's task queue and schedules, for metrics and for `doctor`. */
import { SCHEDULES, type SchedulesHealth } from "../../../machines/schedules/requests.js";
import type { TasksHealth } from "../../../machines/tasks/descriptions.js";
import { textOf } from "../../mishaps.js";
import type { Endpoint } from "../../node/node.js";
import { clientOf } from "./client.js";

/** Returns null if the host runs an older release. */
export function tasksHealth(node: Endpoint, at?: string): Promise<TasksHealth | null> {
  return ask(node, at, "tasks", "task.health");
}

/** Returns null if the host runs an older release. */
export function schedulesHealth(node: Endpoint, at?: string): Promise<SchedulesHealth | null> {
  return ask(node, at, SCHEDULES, "schedule.health");
}

async function ask<Health>(
  node: Endpoint,
  at: string | undefined,
  service: string,
  type: string,
): Promise<Health | null> {
  try {
    const outcome = await clientOf(node, at).ask({ service, request: { type } });
    return outcome.status === "answered" ? (outcome.answer as { readonly health: Health }).health : null;
  } catch (error) {
    if (textOf(error).includes(`this host has no ${service}`)) return null;
    throw error;
  }
}
