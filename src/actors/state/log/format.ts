/** The header that each log of actors carries, and the checks that a process makes before it uses such a log. */
import { RESTORING } from "../../../../machines/log/restored-state.js";
import type { Change, Tables } from "../../../../machines/state/log-machine.js";
import { LogTooNewError, LogUnavailableError, RequestRefusedError } from "../../../base/errors.js";

/** The version of the catalog's and the shards' tables (`tables/layout.ts`). */
const FORMAT = 1;
const HEADER = "$actors";

/** Returns the changes that mark a log as one of actors, or none if it is marked. `shards` is 0 for the catalog. */
export function headerChanges(tables: Tables, shards: number): Change[] {
  if (tables.size(HEADER) > 0) return [];
  return [
    { table: HEADER, key: "format", value: FORMAT },
    { table: HEADER, key: "shards", value: shards },
  ];
}

/** @throws LogTooNewError, LogUnavailableError, RequestRefusedError */
export function assertUsable(name: string, tables: Tables, shards: number): void {
  if (tables.size(RESTORING) > 0) {
    const message = `a restore into the log ${name} has not finished; let it finish, or run it again`;
    throw new RequestRefusedError({ code: "RESTORE_INCOMPLETE", message });
  }
  const format = Number(tables.get(HEADER, "format") ?? FORMAT);
  if (format > FORMAT) throw new LogTooNewError(name, "actors", format);
  const recorded = Number(tables.get(HEADER, "shards") ?? shards);
  if (recorded === shards) return;
  throw new LogUnavailableError(
    name,
    `it was written as one of ${recorded} shards, but the catalog of kinds says ${shards}`,
    "restore the catalog from the same backup as the shards",
  );
}
