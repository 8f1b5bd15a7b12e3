/** The log that records each kind's shards, identity and initial context. A process leads it only for a change. */
import type { Tables } from "../../../../machines/state/log-machine.js";
import type { Deadline } from "../../../base/async/deadline.js";
import { TermOverError } from "../../../base/errors.js";
import { replayLog } from "../../../log/backup/image.js";
import type { Decided } from "../../../log/decisions.js";
import { elect, type ElectOptions } from "../../../log/elect.js";
import type { Log } from "../../../log/log.js";
import type { ContextRecord } from "../state.js";
import { assertUsable, headerChanges } from "./format.js";
import { catalogLog, shardLogs } from "./names.js";

const KINDS = "kinds";
/** Kind to `ContextRecord`. Release 0.13.0 ignores this table. */
const CONTEXTS = "contexts";

export interface KindRecord {
  readonly shards: number;
  readonly identity: string;
}

export interface CatalogOptions extends ElectOptions {
  readonly prefix: string;
  readonly deadline: Deadline;
}

interface OpenedKind extends KindRecord {
  readonly context: ContextRecord | null;
}

/** Returns the records of a kind, after storing `proposed` if there is none (AST4). */
export async function recordKind(kind: string, proposed: KindRecord, options: CatalogOptions): Promise<OpenedKind> {
  const { log, prefix, deadline } = options;
  const name = catalogLog(prefix);
  const decide = (tables: Tables): Decided<OpenedKind> => {
    assertUsable(name, tables, 0);
    const recorded = tables.get(KINDS, kind) as KindRecord | undefined;
    const context = (tables.get(CONTEXTS, kind) as ContextRecord | undefined) ?? null;
    if (recorded !== undefined) return { result: { ...recorded, context } };
    const changes = [...headerChanges(tables, 0), { table: KINDS, key: kind, value: proposed }];
    return { changes, result: { ...proposed, context } };
  };
  const read = decide((await replayLog(log, name, { deadline })).replica.tables);
  return read.changes === undefined ? read.result : await asLeader(decide, options);
}

export function recordContext(kind: string, context: ContextRecord, options: CatalogOptions): Promise<void> {
  return asLeader(() => ({ changes: [{ table: CONTEXTS, key: kind, value: context }], result: undefined }), options);
}

async function asLeader<Result>(
  decide: (tables: Tables) => Decided<Result>,
  { prefix, deadline, ...options }: CatalogOptions,
): Promise<Result> {
  const name = catalogLog(prefix);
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
