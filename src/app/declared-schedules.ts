/** Declares an application's schedules, and reports stored ones that it no longer lists. */
import type { Schedules } from "../services/schedules/schedules.js";
import type { ResolvedAppOptions } from "./options.js";

const LISTED_MAX = 10_000;
const NAMED_MAX = 10;

export async function declareSchedules(
  service: Schedules,
  { name: app, schedules, logger }: ResolvedAppOptions,
  signal: AbortSignal,
): Promise<void> {
  if (schedules === undefined) return;
  await Promise.all(Object.entries(schedules).map(([name, options]) => service.declare(name, options, { signal })));
  const stored = await service.list({ limit: LISTED_MAX, nextTimes: 1, signal });
  const unlisted = stored.map(({ name }) => name).filter((name) => !Object.hasOwn(schedules, name));
  if (unlisted.length === 0) return;
  const names = unlisted.slice(0, NAMED_MAX);
  logger.warn(
    { event: "app.unlistedSchedules", app, names, count: unlisted.length },
    `${app} does not list these schedules, but they still fire: ${names.join(", ")}; "fractal-tree schedule remove NAME" removes one`,
  );
}
