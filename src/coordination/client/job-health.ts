/** Reads the health of a host's task queue, schedules and settings, for metrics and for `doctor`. */
import { SCHEDULES, type SchedulesHealth } from "../../../machines/schedules/requests.js";
import { SETTINGS, type SettingsHealth } from "../../../machines/settings/requests.js";
import type { TasksHealth } from "../../../machines/tasks/reading/descriptions.js";
import type { Endpoint } from "../../node-api/node.js";
import { clientOf } from "./client.js";

export function tasksHealth(node: Endpoint, at?: string): Promise<TasksHealth> {
  return ask(node, at, "tasks", "task.health");
}

export function schedulesHealth(node: Endpoint, at?: string): Promise<SchedulesHealth> {
  return ask(node, at, SCHEDULES, "schedule.health");
}

/** Returns null if the root is not that of an application. */
export async function settingsHealth(node: Endpoint): Promise<SettingsHealth | null> {
  return (await recordsSettings(node)) ? ask(node, undefined, SETTINGS, "settings.health") : null;
}

/** Ask this first, because a root logs a request to a machine that it lacks as a failure. */
async function recordsSettings(node: Endpoint): Promise<boolean> {
  return (await clientOf(node).status({})).recordsSettings === true;
}

async function ask<Health>(node: Endpoint, at: string | undefined, service: string, type: string): Promise<Health> {
  const { health } = await clientOf(node, at).askWithin<{ readonly health: Health }>({}, service, { type });
  return health;
}
