/** Declares an application's schedules. */
import { unlessAborted } from "../../base/async/abort.js";
import type { Node } from "../../node-api/node.js";
import type { ScheduleOptions } from "../../schedules/schedule-options.js";
import { declarationOf } from "../../schedules/schedules.js";
import type { ResolvedAppOptions } from "../options/options.js";
import type { ReplicaSettings } from "./replica-settings.js";

export async function declareSchedules(
  node: Node,
  settings: ReplicaSettings,
  { schedules }: ResolvedAppOptions,
  signal: AbortSignal,
): Promise<void> {
  if (schedules === undefined) return;
  const prepare = ([name, options]: [string, ScheduleOptions]) => declarationOf(node, name, options, signal);
  const declarations = await unlessAborted(Promise.all(Object.entries(schedules).map(prepare)), signal);
  await Promise.all(declarations.map((declaration) => settings.declare(declaration, signal)));
}
