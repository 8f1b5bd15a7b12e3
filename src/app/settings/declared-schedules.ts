/** Declares an application's schedules, and reports stored ones that it no longer lists. */
import { unlessAborted } from "../../base/async/abort.js";
import type { Node } from "../../tree/node/node.js";
import type { ScheduleOptions } from "../../schedules/schedule-options.js";
import { declarationOf, schedules as schedulesOf } from "../../schedules/schedules.js";
import type { ResolvedAppOptions } from "../options/options.js";
import type { ReplicaSettings } from "./replica-settings.js";
import { warnOfUnlistedSchedules } from "./settings-log.js";

const LISTED_MAX = 10_000;
const NAMED_MAX = 10;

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

export async function reportUnlistedSchedules(
  node: Node,
  { name: app, schedules, logger }: ResolvedAppOptions,
  signal: AbortSignal,
): Promise<void> {
  if (schedules === undefined) return;
  const stored = await schedulesOf(node).list({ limit: LISTED_MAX, nextTimes: 1, signal });
  const unlisted = stored.map(({ name }) => name).filter((name) => !Object.hasOwn(schedules, name));
  if (unlisted.length === 0) return;
  warnOfUnlistedSchedules({ name: app, logger }, unlisted.slice(0, NAMED_MAX), unlisted.length);
}
