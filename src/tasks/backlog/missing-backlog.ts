/** Tells from a log alone whether tasks wait in its backlog. */
import type { Tables } from "../../../machines/state/log-machine.js";
import { LANES } from "../../../machines/tasks/backlog/contract.js";
import { countIn, type Lane } from "../../../machines/tasks/backlog/lanes.js";
import { LogUnavailableError } from "../../base/errors.js";

export function countBacklog(tables: Pick<Tables, "entries">): number {
  return countIn(Array.from(tables.entries(`tasks.${LANES}`), ([, lane]) => lane as Lane));
}

/** A root that cannot see the backlog would accept its tasks' ids again, and miss their cancellations. */
export function assertEmptyBacklog(log: string, tables: Tables): void {
  const count = countBacklog(tables);
  if (count === 0) return;
  throw new LogUnavailableError(
    log,
    `${count} of its tasks wait in a backlog, and this root has none`,
    "give the option backlog to every candidate, or set ignoreBacklog to lead without those tasks",
  );
}
