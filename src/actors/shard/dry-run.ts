/** Checks all stored actors of a kind against a machine, as their next activation would. It writes nothing. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { shortened, textOf } from "../../base/mishaps.js";
import type { Finding } from "../statechart/missed-transitions.js";
import { alwaysStep } from "../statechart/new-always.js";
import { decodeSnapshot } from "../statechart/snapshot-codec.js";
import { upgradeFindings } from "../statechart/upgrade-findings.js";
import { computedFieldsOf } from "../filters/current-fields.js";
import type { ActorKind } from "../kind/actor-kind.js";
import type { DryRunReport } from "../kind/views.js";
import { findRename, renameError, renameWarning } from "../renames/renamed-field.js";
import type { KindStore, StoredActor } from "../state/state.js";
import { type RejectedInput, rejectedInputs } from "./handoffs/stored-inputs.js";
import { activate, dueAlways, inspecting, steppedBy, type Surroundings, tooNewReason } from "./residents/activation.js";
import { fromRow } from "./steps/record.js";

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
const FINISHED =
  "the machine lacks the state of a finished actor, or index fails for it, so filters find it by what is stored; convert it in migrate";

export async function dryRun(kind: ActorKind, store: KindStore, options: DryRunOptions = {}): Promise<DryRunReport> {
  const around = inspecting(kind, store.valueBytesMax);
  const problems: DryRunReport["problems"][number][] = [];
  const counts = { checked: 0, migrated: 0, failed: 0 };
  const warnings = new Map<string, Warning>();
  const { maxProblems = 100 } = options;
  for await (const row of rowsOf(store, options.signal)) {
    const verdict = await verdictOn(around, row);
    counts.checked++;
    if (verdict.problem === null) counts.migrated += Number(row.status !== "done" && row.version !== kind.version);
    else if (++counts.failed <= maxProblems) {
      problems.push({ id: row.id, version: row.version, reason: shortened(verdict.problem) });
    }
    for (const reason of new Set(verdict.warnings.map((each) => shortened(each)))) {
      const { id, count } = warnings.get(reason) ?? { id: row.id, count: 0 };
      if (count > 0 || warnings.size < maxProblems) warnings.set(reason, { id, count: count + 1, reason });
    }
  }
  const rename = await findRename(kind, store, await store.initialContext.read());
  if (rename?.isDoubtful === true) {
    const reason = renameWarning(rename);
    warnings.set(reason, { id: rename.row.id, count: 1, reason });
  } else if (rename !== null) {
    const { id, version } = rename.row;
    if (++counts.failed <= maxProblems) problems.push({ id, version, reason: renameError(kind, rename).message });
  }
  const all = [...versionWarnings(kind.version), ...warnings.values()];
  return { ok: counts.failed === 0, ...counts, problems, warnings: all };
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

async function verdictOn(around: Surroundings, row: StoredActor): Promise<Verdict> {
  const { kind } = around;
  const tooNew = tooNewReason(kind, row);
  if (tooNew !== null) return { problem: tooNew, warnings: versionWarnings(row.version).map(({ reason }) => reason) };
  if (row.status === "done") return { problem: null, warnings: keepsStoredFields(around, row) ? [FINISHED] : [] };
  const record = fromRow(row);
  const activation = activate(around, record);
  if (activation.actor === null) return { problem: activation.reason, warnings: [] };
  try {
    // It throws if `index` fails, or if the snapshot is too large.
    if (activation.migrated === null) steppedBy(around, activation.actor.save());
    const moves = dueAlways(around, record, activation, 0).map((path) => activation.actor.step(alwaysStep(path), 0));
    if (moves.at(-1)?.isDone === true) return { problem: null, warnings: [] };
    const findings = upgradeFindings(kind.machine, activation.actor, decodeSnapshot(record.snapshot).root);
    const verdict = verdictFrom(findings, row.version !== kind.version || kind.version === "");
    return record.handoffs.length === 0
      ? verdict
      : withInputs(verdict, await rejectedInputs(record, activation.effects));
  } catch (thrown) {
    return { problem: `the restored snapshot cannot be stored again: ${textOf(thrown)}`, warnings: [] };
  }
}

function keepsStoredFields(around: Surroundings, row: StoredActor): boolean {
  const { states, index } = computedFieldsOf(around, fromRow(row));
  return states === undefined || index === undefined;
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

/** A handler fails a task whose input it rejects. A run has the definition with which it began, so it may still succeed. */
function withInputs({ problem, warnings }: Verdict, rejected: readonly RejectedInput[]): Verdict {
  const fatal = problem === null ? rejected.find(({ type }) => type === "task") : undefined;
  const others = rejected.filter((each) => each !== fatal).map(({ reason }) => reason);
  return { problem: fatal?.reason ?? problem, warnings: [...warnings, ...others] };
}
