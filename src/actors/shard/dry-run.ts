/** Checks all stored actors of a kind against a machine, as their next activation would. It writes nothing. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { storedWakeAtMs } from "../../../machines/actors/progress.js";
import { textOf } from "../../mishaps.js";
import type { Finding } from "../../statechart/missed-transitions.js";
import { decodeSnapshot } from "../../statechart/snapshot-codec.js";
import { upgradeFindings } from "../../statechart/upgrade-findings.js";
import type { ActorKind } from "../kind/actor-kind.js";
import type { DryRunReport } from "../kind/views.js";
import type { KindStore, StoredActor } from "../state/state.js";
import { activate, snapshotBytesMax, type Stepped, type Surroundings, tooNewReason } from "./activation.js";
import { shortened } from "./checks.js";
import { type ActorRecord, fromRow } from "./record.js";

export interface DryRunOptions {
  readonly signal?: AbortSignal | undefined;
  /** How many failed actors, and how many warnings about actors, the report lists. @default 100 */
  readonly maxProblems?: number | undefined;
}

type Warning = DryRunReport["warnings"][number];

interface Verdict {
  readonly problem: string | null;
  readonly warnings: readonly string[];
}

const PAGE_SIZE = 500;
const OVERSLEEPS =
  "migrate adds a timer or an invocation that a sleeping actor misses; call migrateAll after the deploy";

export async function dryRun(kind: ActorKind, store: KindStore, options: DryRunOptions = {}): Promise<DryRunReport> {
  const around = { kind, bytesMax: snapshotBytesMax(kind, store.valueBytesMax), sendLocal: () => {} };
  const problems: DryRunReport["problems"][number][] = [];
  const counts = { checked: 0, migrated: 0, failed: 0 };
  const warnings = new Map<string, Warning>();
  const { maxProblems = 100 } = options;
  for await (const row of rowsOf(store, options.signal)) {
    const verdict = verdictOn(around, row);
    counts.checked++;
    if (verdict.problem === null) counts.migrated += Number(row.status !== "done" && row.version !== kind.version);
    else if (++counts.failed <= maxProblems) {
      problems.push({ id: row.id, version: row.version, reason: shortened(verdict.problem) });
    }
    for (const reason of new Set(verdict.warnings.map((each) => shortened(each)))) {
      const { id, count } = warnings.get(reason) ?? { id: row.id, count: 0 };
      if (count > 0 || warnings.size < maxProblems || reason === OVERSLEEPS)
        warnings.set(reason, { id, count: count + 1, reason });
    }
  }
  const all = [...versionWarnings(kind.version), ...warnings.values()];
  return { ok: counts.failed === 0, ...counts, needsMigrateAll: warnings.has(OVERSLEEPS), problems, warnings: all };
}

/** Warns of a version that `compareVersions` orders otherwise than its author probably expects. */
export function versionWarnings(version: string): Warning[] {
  const reason = orderWarning(version);
  return reason === null ? [] : [{ id: "", count: 0, reason }];
}

function orderWarning(version: string): string | null {
  if (/^(?=.*[a-f])[\da-f]{7,}$/.test(version)) {
    return `the version ${version} looks like a hash, so the next one may count as older; use a number that grows`;
  }
  const [, release] = /^(v?\d+(?:\.\d+)*)(?:[-.+_~]?[a-z]|(?<=\.\d+)[-+]\d)/i.exec(version) ?? [];
  if (release === undefined) return null;
  return `the version ${version} counts as newer than ${release}, so ${release} cannot follow it; use only numbers`;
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

function verdictOn(around: Surroundings, row: StoredActor): Verdict {
  const { kind } = around;
  const tooNew = tooNewReason(kind, row);
  if (tooNew !== null) return { problem: tooNew, warnings: versionWarnings(row.version).map(({ reason }) => reason) };
  if (row.status === "done") return { problem: null, warnings: [] };
  const record = fromRow(row);
  const activation = activate(around, record);
  if (activation.actor === null) return { problem: activation.reason, warnings: [] };
  try {
    const findings = upgradeFindings(kind.machine, activation.actor, decodeSnapshot(record.snapshot).root);
    if (oversleeps(row, record, activation.migrated)) findings.push({ severity: "warning", reason: OVERSLEEPS });
    return verdictFrom(findings, row.version !== kind.version || kind.version === "");
  } catch (thrown) {
    return { problem: `the restored snapshot cannot be stored again: ${textOf(thrown)}`, warnings: [] };
  }
}

/** Whether the migrated actor has to wake before the time at which its stored row would wake it. */
function oversleeps(row: StoredActor, record: ActorRecord, migrated: Stepped | null): boolean {
  if (migrated === null) return false;
  return (storedWakeAtMs({ ...record, ...migrated }, null) ?? Infinity) < (row.wakeAtMs ?? Infinity);
}

function verdictFrom(findings: readonly Finding[], mayHaveChanged: boolean): Verdict {
  const stuck = findings.find(
    ({ severity }) => severity === "stuck" || (severity === "stuckIfChanged" && mayHaveChanged),
  );
  return {
    problem: stuck === undefined ? null : `the actor would be stuck: ${stuck.reason}`,
    warnings: findings.filter((finding) => finding !== stuck).map(({ reason }) => reason),
  };
}
