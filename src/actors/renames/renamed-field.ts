/**
 * Finds a context field that a release has renamed without `migrate`. Every stored actor would start the new field with
 * its initial value, and the old value would count no more.
 *
 * The storage records the initial context of the latest release. A rename is a field that the next release has _lost_
 * from that record, together with one that it has _gained_, in an actor that has the first and lacks the second.
 * Release 0.13.0 has left no record. A field then counts as lost if all actors that lack the gained one have it.
 * That shows nothing if the machine assigns fields that it does not name, so `check` then only warns.
 */
import type { AnyStateMachine } from "xstate";
import { isStorableName } from "../../base/actor-names.js";
import { InvalidOptionError } from "../../base/errors.js";
import { allLogicOf } from "../../statechart/child-logic.js";
import { isMachine } from "../../statechart/describe.js";
import { codeHashOf } from "../filters/definitions.js";
import type { ActorKind } from "../kind/actor-kind.js";
import { migrate, tooNewReason } from "../shard/residents/activation.js";
import { fromRow } from "../shard/steps/record.js";
import type { ContextRecord, KindStore, StoredActor } from "../state/state.js";
import { isActive } from "../statechart/invoke-options.js";
import { actorsOf, childLogic } from "../statechart/listed-actors.js";
import { decodeSnapshot } from "../statechart/snapshot-codec.js";
import type { Stored } from "../statechart/stored-snapshot.js";
import { assignsUnnamedFields, initialFieldsOf, isAssigned } from "./initial-fields.js";

export interface Rename {
  /** An actor that has the lost fields. */
  readonly row: StoredActor;
  readonly lost: readonly string[];
  readonly gained: readonly string[];
  /** The lost fields may just as well come from events, and still be in use. */
  readonly isDoubtful: boolean;
}

/** The context of one running machine of a stored actor. */
interface StoredContext {
  readonly row: StoredActor;
  readonly machine: AnyStateMachine;
  readonly fields: readonly string[];
}

/** How many actors are examined, if there are that many. */
const SAMPLE_SIZE = 500;

const IF_RENAMED = "if a field was renamed, raise the machine's version and copy its value in migrate";

export function contextRecordOf(kind: ActorKind): ContextRecord {
  const tops = [kind.machine, ...Object.values(kind.settings.actors ?? {})].filter(isMachine);
  const machines = tops.flatMap((top) => [...allLogicOf(top)]).filter(isMachine);
  const fields = machines.flatMap((machine) =>
    initialFieldsOf(machine).names.map((name) => fullName(kind, machine, name)),
  );
  const { migrate: given } = kind.settings;
  return {
    fields: [...new Set(fields)].filter(isStorableName).toSorted(),
    migrateHash: given === undefined ? 0 : codeHashOf(String(given)),
  };
}

/** `before` is the storage's record. Resolves with null if the kind renames no field of a stored actor. */
export async function findRename(
  kind: ActorKind,
  store: KindStore,
  before: ContextRecord | null,
): Promise<Rename | null> {
  const { fields, migrateHash } = contextRecordOf(kind);
  const recorded = before?.fields ?? null;
  const hasGained = fields.some((field) => recorded?.includes(field) !== true);
  const hasLost = recorded?.some((field) => !fields.includes(field)) ?? true;
  const isMigrateGone = migrateHash === 0 && (before?.migrateHash ?? 0) !== 0;
  if (!(hasGained && hasLost) && !isMigrateGone) return null;
  const rows = (await sampleOf(store)).filter((row) => tooNewReason(kind, row) === null);
  const current = rows.filter(({ version }) => version === kind.version);
  const older = rows.filter(({ version }) => version !== kind.version);
  const isMigrateNew = migrateHash !== 0 && migrateHash !== before?.migrateHash;
  const renames = renamesAmong(kind, isMigrateNew ? current : rows, recorded);
  // Older actors may have slept through the release whose `migrate` is gone, so its record says nothing of them.
  const overslept = isMigrateGone ? renamesAmong(kind, older, null) : [];
  const all = [...renames, ...overslept.map((rename) => ({ ...rename, isDoubtful: false }))];
  return all.find(({ isDoubtful }) => !isDoubtful) ?? all[0] ?? null;
}

function renamesAmong(
  kind: ActorKind,
  rows: readonly StoredActor[],
  recorded: readonly string[] | null,
): readonly Rename[] {
  const contexts = rows.flatMap((row) => contextsIn(kind, row));
  return [...new Set(contexts.map((context) => context.machine))].flatMap((machine) => {
    const own = contexts.filter((context) => context.machine === machine);
    return renameIn(kind, machine, own, recorded) ?? [];
  });
}

export function renameError(kind: ActorKind, { row, lost, gained }: Rename): InvalidOptionError {
  const rule = `a function that converts the context of the kind ${kind.name}`;
  const change = `because the initial context has lost ${lost.join(", ")} and gained ${gained.join(", ")}`;
  const otherwise = `otherwise keep ${lost.join(", ")} in the initial context for this release`;
  return new InvalidOptionError(
    "migrate",
    kind.settings.migrate,
    rule,
    `${change}, and stored actors such as ${row.id} would not keep their value; ${IF_RENAMED}; ${otherwise}`,
  );
}

export function renameWarning({ lost, gained }: Rename): string {
  return `stored actors have ${lost.join(", ")} and lack ${gained.join(", ")}; ${IF_RENAMED}`;
}

function renameIn(
  kind: ActorKind,
  machine: AnyStateMachine,
  contexts: readonly StoredContext[],
  recorded: readonly string[] | null,
): Rename | null {
  const { names, certain, isComplete } = initialFieldsOf(machine);
  if (!isComplete) return null;
  const full = (name: string): string => fullName(kind, machine, name);
  const added = recorded === null ? certain : names.filter((name) => !recorded.includes(full(name)));
  const held = new Set(contexts.flatMap(({ fields }) => fields));
  const undeclared = [...held].filter((name) => !names.includes(name) && !isAssigned(machine, name));
  for (const name of added) {
    const lacking = contexts.filter(({ fields }) => !fields.includes(name));
    const wasInitial = (field: string): boolean =>
      recorded?.includes(full(field)) ?? lacking.every(({ fields }) => fields.includes(field));
    const lost = undeclared.filter(wasInitial);
    const found = lacking.find(({ fields }) => lost.some((field) => fields.includes(field)));
    if (found === undefined) continue;
    const gained = added.filter((field) => !found.fields.includes(field));
    const isDoubtful = recorded === null && assignsUnnamedFields(machine);
    return { row: found.row, lost: lost.map(full), gained: gained.map(full), isDoubtful };
  }
  return null;
}

/** The field of a child machine is named after that machine's id. */
function fullName(kind: ActorKind, machine: AnyStateMachine, field: string): string {
  return machine === kind.machine ? field : `${machine.id}.${field}`;
}

/** On a log, a scan reads all of a shard, so this takes as few shards as it can. */
async function sampleOf(store: KindStore): Promise<readonly StoredActor[]> {
  const all = Array.from({ length: store.shards }, (_, shard) => shard);
  const rows: StoredActor[] = [];
  for (const status of ["active", "paused"] as const) {
    for (const shards of store.isCentral ? [all] : all.map((shard) => [shard])) {
      if (rows.length < SAMPLE_SIZE) rows.push(...(await store.scan({ status, shards, limit: SAMPLE_SIZE })));
    }
    if (rows.length > 0) break;
  }
  store.endScan?.();
  return rows;
}

/** Returns the contexts as `migrate` leaves them. An actor that cannot be read or migrated is paused, and keeps its values. */
function contextsIn(kind: ActorKind, row: StoredActor): readonly StoredContext[] {
  const shared = { ...actorsOf(kind.machine), ...kind.settings.actors };
  const below = (machine: AnyStateMachine, { context, children = {} }: Stored): readonly StoredContext[] => [
    { row, machine, fields: Object.keys(context as object) },
    ...Object.values(children).flatMap((child) => {
      const logic = childLogic(machine, child.src, shared);
      return isMachine(logic) && isActive(child) ? below(logic, child.snapshot as Stored) : [];
    }),
  ];
  try {
    const stored = decodeSnapshot(fromRow(row).snapshot, "migration");
    return below(kind.machine, (row.version === kind.version ? stored : migrate(kind, stored, row.version)).root);
  } catch {
    return [];
  }
}
