/** Computes the states, tags and index fields that this release gives a stored actor. It writes nothing. */
import { activate, indexFieldsOf, steppedBy, type Surroundings, tooNewReason } from "../shard/residents/activation.js";
import { type ActorRecord, fromRow } from "../shard/steps/record.js";
import type { ActorKind } from "../kind/actor-kind.js";
import { initialFieldsOf } from "../renames/initial-fields.js";
import type { StoredActor } from "../state/state.js";
import { activeNodes, activePaths, misfitOf } from "../statechart/fit.js";
import { withNewFields } from "../statechart/new-fields.js";
import { AS_PLAIN_DATA, decodeSnapshot, type Reviver, toLiveError, unmark } from "../statechart/snapshot-codec.js";
import type { StoredSnapshot } from "../statechart/stored-snapshot.js";
import { tracedValue } from "../statechart/traced-value.js";
import { keyOf } from "./definitions.js";

export type FilterFields = Pick<StoredActor, "states" | "tags" | "index">;

/** `index` gets errors as a running actor has them. */
const FOR_INDEX: Reviver = { ...AS_PLAIN_DATA, error: toLiveError };

/** What this release cannot compute is left out, and keeps its stored value. */
export function computedFieldsOf(around: Surroundings, record: ActorRecord): Partial<FilterFields> {
  return (record.isDone ? null : fieldsOfRestored(around, record)) ?? fieldsOfSnapshot(around.kind, record);
}

/** Returns the record with its current filter fields, or the same object if it has them already. */
export function refreshedRecord(around: Surroundings, record: ActorRecord): ActorRecord {
  const refreshed = { ...record, ...computedFieldsOf(around, record) };
  return changedKeys(record, refreshed).length === 0 ? record : refreshed;
}

/** Returns the row with its current filter fields. A row of a newer version keeps its own. */
export function refreshedRow(around: Surroundings, row: StoredActor): StoredActor {
  return tooNewReason(around.kind, row) === null ? { ...row, ...computedFieldsOf(around, fromRow(row)) } : row;
}

/** Returns the keys for which a filter would tell the two apart. */
export function changedKeys(before: FilterFields, after: FilterFields): readonly string[] {
  const fields = Object.keys({ ...before.index, ...after.index });
  return [
    ...inOne(before.states, after.states).map((path) => keyOf("state", path)),
    ...inOne(before.tags, after.tags).map((tag) => keyOf("tag", tag)),
    ...fields.filter((field) => before.index[field] !== after.index[field]).map((field) => keyOf("index", field)),
  ];
}

function inOne(left: readonly string[], right: readonly string[]): readonly string[] {
  return [...left, ...right].filter((name) => left.includes(name) !== right.includes(name));
}

/** Returns null if the actor does not fit the machine, or `index` fails. */
function fieldsOfRestored(around: Surroundings, record: ActorRecord): FilterFields | null {
  try {
    const activation = activate(around, record);
    if (activation.actor === null) return null;
    const { states, tags, index } = activation.migrated ?? steppedBy(around, activation.actor.save());
    return { states, tags, index };
  } catch {
    return null;
  }
}

/** For an actor that cannot be restored, such as a finished one. */
function fieldsOfSnapshot(kind: ActorKind, record: ActorRecord): Partial<FilterFields> {
  const { machine } = kind;
  const stored = storedCopy(record);
  if (stored === null) return {};
  const migrated = record.version === kind.version ? null : migratedCopy(kind, record);
  // `migrate` is written for unfinished actors, so it only gets to rename a state that is gone.
  const value = [stored.value, migrated?.value].find(
    (each) => misfitOf(machine, { status: "done", value: each, context: {} } as never) === null,
  );
  const { context } = withNewFields(machine, { ...(migrated ?? stored), children: {} }, {}, () => undefined);
  const index = indexOf(kind, record, { value: value ?? stored.value, context }, migrated);
  if (value === undefined) return index;
  const tags = new Set(activeNodes(machine.root, value).flatMap((node) => node.tags));
  return { states: activePaths(machine, value), tags: [...tags].toSorted(), ...index };
}

/** Returns null if the snapshot is damaged. */
function storedCopy({ snapshot }: ActorRecord): StoredSnapshot | null {
  try {
    const { root } = decodeSnapshot(snapshot);
    return { ...root, status: "active", context: unmark(root.context, FOR_INDEX) } as StoredSnapshot;
  } catch {
    return null;
  }
}

/** Returns null if there is no `migrate`, or if it fails for this snapshot. */
function migratedCopy({ settings }: ActorKind, { snapshot, version }: ActorRecord): StoredSnapshot | null {
  try {
    const { root } = decodeSnapshot(snapshot, "migration");
    const migrated = settings.migrate?.({ ...root, status: "active" } as StoredSnapshot, version);
    Promise.resolve(migrated).catch(() => {});
    if (migrated?.status !== "active") return null;
    return { ...migrated, context: unmark(migrated.context, FOR_INDEX) } as StoredSnapshot;
  } catch {
    return null;
  }
}

interface View {
  readonly value: unknown;
  readonly context: unknown;
}

/** `migrated` is null unless `migrate` has converted the snapshot. It lacks the fields that the machine has gained. */
function indexOf(
  kind: ActorKind,
  record: ActorRecord,
  view: View,
  migrated: StoredSnapshot | null,
): Partial<Pick<FilterFields, "index">> {
  try {
    const fields = Object.entries(kind.settings.index?.(view as never) ?? {});
    if (record.version === kind.version) return { index: indexFieldsOf(Object.fromEntries(fields)) };
    // Without `migrate`, any value of an older version may mean something else, so every stored field stays. With it, a
    // field stays if it comes out empty, or depends on what may have been renamed.
    const probed = migrated && indexWithRenamesUnknown(kind, view, migrated.context);
    const kept = fields.map(([name, value]) => {
      const isUnsure = migrated === null || value === undefined || (probed !== null && probed[name] !== value);
      return [name, isUnsure && Object.hasOwn(record.index, name) ? record.index[name] : value] as const;
    });
    return { index: indexFieldsOf(Object.fromEntries(kept)) };
  } catch {
    return {};
  }
}

/**
 * Calls `index` with placeholders for the initial fields that the context lacks. Returns null unless the context also has
 * another field, which may be the old name of one of those.
 */
function indexWithRenamesUnknown(
  { machine, settings }: ActorKind,
  { value }: View,
  ownContext: unknown,
): Readonly<Record<string, unknown>> | null {
  const { names } = initialFieldsOf(machine);
  const held = Object.keys(ownContext ?? {});
  const lacking = names.filter((name) => !held.includes(name));
  if (lacking.length === 0 || held.every((name) => names.includes(name))) return null;
  const context = { ...(ownContext as object), ...Object.fromEntries(lacking.map((name) => [name, tracedValue()])) };
  try {
    return settings.index?.({ value, context } as never) ?? {};
  } catch {
    return {};
  }
}
