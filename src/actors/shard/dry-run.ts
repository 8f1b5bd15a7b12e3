/** Checks all stored actors of a kind against a machine, as their next activation would. It writes nothing. */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ActorKind } from "../kind/actor-kind.js";
import type { DryRunReport } from "../kind/views.js";
import type { KindStore, StoredActor } from "../state/state.js";
import { activate, snapshotBytesMax, type Surroundings, tooNewReason } from "./activation.js";
import { shortened } from "./checks.js";
import { fromRow } from "./record.js";

export interface DryRunOptions {
  readonly signal?: AbortSignal | undefined;
  /** How many failed actors the report lists. @default 100 */
  readonly maxProblems?: number | undefined;
}

const PAGE_SIZE = 500;

export async function dryRun(kind: ActorKind, store: KindStore, options: DryRunOptions = {}): Promise<DryRunReport> {
  const around = { kind, bytesMax: snapshotBytesMax(kind, store.valueBytesMax), sendLocal: () => {} };
  const problems: DryRunReport["problems"][number][] = [];
  const counts = { checked: 0, migrated: 0, failed: 0 };
  for await (const row of rowsOf(store, options.signal)) {
    const reason = problemOf(around, row);
    counts.checked++;
    if (reason === null) counts.migrated += Number(row.status !== "done" && row.version !== kind.version);
    else if (++counts.failed <= (options.maxProblems ?? 100)) {
      problems.push({ id: row.id, version: row.version, reason: shortened(reason) });
    }
  }
  return { ok: counts.failed === 0, ...counts, problems };
}

async function* rowsOf(store: KindStore, signal: AbortSignal | undefined): AsyncGenerator<StoredActor> {
  let after: string | undefined;
  do {
    signal?.throwIfAborted();
    const page = await store.scan({ limit: PAGE_SIZE, ...(after !== undefined && { after }) });
    yield* page;
    after = page[PAGE_SIZE - 1]?.id;
    // A state in memory answers without I/O, and would keep heartbeats waiting.
    if (after !== undefined) await nextTurn();
  } while (after !== undefined);
}

function problemOf(around: Surroundings, row: StoredActor): string | null {
  const tooNew = tooNewReason(around.kind, row);
  if (tooNew !== null || row.status === "done") return tooNew;
  const activation = activate(around, fromRow(row));
  return activation.actor === null ? activation.reason : null;
}
