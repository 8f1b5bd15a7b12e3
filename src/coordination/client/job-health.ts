/** Reads the health of a host's task queue, schedules and settings, for metrics and for `doctor`. */
import { SCHEDULES, type SchedulesHealth } from "../../../machines/schedules/requests.js";
import { SETTINGS, type SettingsHealth } from "../../../machines/settings/requests.js";
import type { TasksHealth } from "../../../machines/tasks/descriptions.js";
import { textOf } from "../../base/mishaps.js";
import type { Endpoint } from "../../tree/node/node.js";
import { clientOf } from "./client.js";

/** Returns null if the host runs an older release. */
export function tasksHealth(node: Endpoint, at?: string): Promise<TasksHealth | null> {
  return ask(node, at, "tasks", "task.health");
}

/** Returns null if the host runs an older release. */
export function schedulesHealth(node: Endpoint, at?: string): Promise<SchedulesHealth | null> {
  return ask(node, at, SCHEDULES, "schedule.health");
}

/** Returns null if the root is not that of an application, or runs an older release. */
export async function settingsHealth(node: Endpoint): Promise<SettingsHealth | null> {
  return (await recordsSettings(node)) ? ask(node, undefined, SETTINGS, "settings.health") : null;
}

/** Ask this first, because a root logs a request to a machine that it lacks as a failure. */
export async function recordsSettings(node: Endpoint): Promise<boolean> {
  return (await clientOf(node).status({})).recordsSettings === true;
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
