/** Finds what an application would lose in a move to PostgreSQL, where it reads actors and runs only from tables. */
import type { Tables } from "../../../machines/state/log-machine.js";
import { catalogLog } from "../../actors/state/log/names.js";
import { ACTORS } from "../../actors/state/tables/layout.js";
import type { BackupInfo } from "../../log/backup/format.js";
import { runKey } from "../../workflows/state/store-layout.js";

/** The store's table of keys, as the root's log names it. */
const STORE_KEYS = "store.keys";

/** Names what the backup holds of those, or returns null. */
export function leftBehindIn(info: BackupInfo, tables: Tables): "durable actors" | "workflow runs" | null {
  if (tables.size(ACTORS) > 0 && !isOfActorSet(info)) return "durable actors";
  for (const [key] of tables.entries(STORE_KEYS)) if (key.startsWith(runKey(""))) return "workflow runs";
  return null;
}

/** Whether `backup --actors` has written the file. Such a set is for `logActors`, which reads it from any log. */
export function isOfActorSet({ set }: BackupInfo): boolean {
  return set?.index.endsWith(catalogLog("")) === true;
}
