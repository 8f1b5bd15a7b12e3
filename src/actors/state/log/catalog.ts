/** The log that records each kind's number of shards and identity. A process leads it only to add a kind. */
import type { Tables } from "../../../../machines/state/log-machine.js";
import type { Deadline } from "../../../base/async/deadline.js";
import { TermOverError } from "../../../base/errors.js";
import { replayLog } from "../../../log/backup/image.js";
import type { Decided } from "../../../log/decisions.js";
import { elect, type ElectOptions } from "../../../log/elect.js";
import type { Log } from "../../../log/log.js";
import { assertUsable, headerChanges } from "./format.js";
import { catalogLog, shardLogs } from "./names.js";

const KINDS = "kinds";

export interface KindRecord {
  readonly shards: number;
  readonly identity: string;
}

/** Returns the record of a kind, after storing `proposed` if there is none (AST4). */
export async function recordKind(
  kind: string,
  proposed: KindRecord,
  { prefix, deadline, ...options }: ElectOptions & { readonly prefix: string; readonly deadline: Deadline },
): Promise<KindRecord> {
  const name = catalogLog(prefix);
  const decide = (tables: Tables): Decided<KindRecord> => {
    assertUsable(name, tables, 0);
    const recorded = tables.get(KINDS, kind) as KindRecord | undefined;
    if (recorded !== undefined) return { result: recorded };
    return { changes: [...headerChanges(tables, 0), { table: KINDS, key: kind, value: proposed }], result: proposed };
  };
  const read = decide((await replayLog(options.log, name, { deadline })).replica.tables);
  if (read.changes === undefined) return read.result;
  await using election = elect(name, options);
  for (;;) {
    const next = await deadline.race(election.next());
    if (next.done === true) throw new TermOverError(name);
    try {
      return await deadline.race(next.value.decide(decide));
    } catch (error) {
      if (!(error instanceof TermOverError)) throw error;
    }
  }
}

/** Reads the catalog without leading it. @throws LogTooNewError */
export async function isRecorded(log: Log, prefix: string, kind: string, deadline: Deadline): Promise<boolean> {
  const name = catalogLog(prefix);
  const { tables } = (await replayLog(log, name, { deadline })).replica;
  assertUsable(name, tables, 0);
  return tables.get(KINDS, kind) !== undefined;
}

/** Returns the names of the shards' logs of all kinds in a catalog. @throws LogTooNewError */
export function shardLogsIn(prefix: string, catalog: Tables): string[] {
  assertUsable(catalogLog(prefix), catalog, 0);
  return [...catalog.entries(KINDS)].flatMap(([kind, each]) => shardLogs(prefix, kind, (each as KindRecord).shards));
}
