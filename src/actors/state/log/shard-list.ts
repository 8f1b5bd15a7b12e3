/** Lists the logs of actors for the commands that handle all of them. */
import type { Deadline } from "../../../base/async/deadline.js";
import { replayLog } from "../../../log/backup/image.js";
import type { Log } from "../../../log/log.js";
import { shardLogsIn } from "./catalog.js";
import { catalogLog } from "./names.js";

/** Reads the catalog, and returns the names of the shards' logs of all its kinds. @throws LogTooNewError */
export async function shardLogsOf(log: Log, prefix: string, deadline: Deadline): Promise<string[]> {
  return shardLogsIn(prefix, (await replayLog(log, catalogLog(prefix), { deadline })).replica.tables);
}
