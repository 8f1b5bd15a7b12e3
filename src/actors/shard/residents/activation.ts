/** Brings a stored actor into memory: `migrate`, the check against the machine, and the restore. It has no effects. */
import type { AnyEventObject } from "xstate";
import { compareVersions } from "../../../../machines/actors/versions.js";
import type { Logger } from "../../../base/logging/logger.js";
import { textOf } from "../../../base/mishaps.js";
import { DurableActor, type StepResult, toFailure } from "../../statechart/durable-actor.js";
import type { Effect } from "../../statechart/durable-logic.js";
import { withInvokeOptions } from "../../statechart/invoke-options.js";
import { ownMisfitOf } from "../../statechart/listed-actors.js";
import { machinesWithAlways, tryAlways } from "../../statechart/new-always.js";
import { withNewFields } from "../../statechart/new-fields.js";
import type { Publisher } from "../../statechart/publisher.js";
import { restoreSharedObjects } from "../../statechart/shared-objects.js";
import { type ActorPath, type DecodedSnapshot, decodeSnapshot } from "../../statechart/snapshot-codec.js";
import { StepFailure } from "../../statechart/step-failure.js";
import type { Stored, StoredSnapshot } from "../../statechart/stored-snapshot.js";
import type { ActorKind } from "../../kind/actor-kind.js";
import { isStorableName, NAME_BYTES_MAX } from "../../../base/actor-names.js";
import type { IndexValue, StoredActor } from "../../state/state.js";
import { type ActorRecord, isReadableFormat } from "../steps/record.js";

export interface Surroundings {
  readonly kind: ActorKind;
  /** The limit for a snapshot. */
  readonly bytesMax: number;
  readonly node?: object | undefined;
  /** A dry run has none, because it calls no listener. */
  readonly logger?: Logger;
  readonly firstAskerOf?: (replyTo: string) => string | undefined;
  sendLocal(id: string, incarnation: string, path: ActorPath, event: AnyEventObject): void;
}

/** The fields of a record that a step of the machine determines. */
export type Stepped = Pick<
  ActorRecord,
  "version" | "snapshot" | "isDone" | "states" | "tags" | "index" | "timers" | "invocations"
>;

export interface Activated {
  readonly actor: DurableActor;
  readonly effects: readonly Effect[];
  readonly migrated: Stepped | null;
  /** The machines of the tree in which a new `always` may be due. */
  readonly alwaysPaths: readonly ActorPath[];
}

export type Activation = Activated | { readonly actor: null; readonly reason: string };

const INDEX_FIELDS_MAX = 32;
const NO_INDEX = {};

/** A row holds a snapshot, as many bytes of parked messages, and its bookkeeping. */
export function snapshotBytesMax({ settings }: ActorKind, valueBytesMax: number): number {
  return Math.min(settings.maxSnapshotBytes, Math.floor(valueBytesMax / 3));
}

/** For work that restores actors only to look at them. */
export function inspecting(kind: ActorKind, valueBytesMax: number, node?: object): Surroundings {
  return { kind, node, bytesMax: snapshotBytesMax(kind, valueBytesMax), sendLocal: () => {} };
}

/** Returns why this host must leave the row alone, or null if it may use it. */
export function tooNewReason(kind: ActorKind, { format, version }: StoredActor): string | null {
  if (!isReadableFormat(format))
    return `it is stored in the format ${format}, which this release cannot read; update fractal-tree`;
  if (compareVersions(version, kind.version) <= 0) return null;
  return `version ${version} of the machine wrote it, and this host runs ${kind.version || "one without a version"}; deploy that version or a newer one`;
}

export function newActor(around: Surroundings, id: string, incarnation: string, publisher?: Publisher): DurableActor {
  const { machine, settings } = around.kind;
  return new DurableActor({
    machine,
    kind: around.kind.name,
    id,
    name: incarnation,
    maxMicrosteps: settings.maxMicrosteps,
    bytesMax: around.bytesMax,
    finishedChildrenMax: settings.finishedChildrenMax,
    systemId: settings.systemId,
    actors: settings.actors,
    publisher,
    node: around.node,
    firstAskerOf: around.firstAskerOf,
    send: (path, event) => around.sendLocal(id, incarnation, path, event),
    logger: around.logger,
  });
}

export function activate(around: Surroundings, record: ActorRecord, publisher?: Publisher): Activation {
  const { kind } = around;
  try {
    const isOlder = record.version !== kind.version;
    const isMigrated = isOlder && kind.settings.migrate !== undefined;
    const stored = decodeSnapshot(record.snapshot, isMigrated ? "migration" : "machine");
    const decoded = isMigrated ? migrate(kind, stored, record.version) : stored;
    restoreSharedObjects(decoded.root, stored.shared ?? [], { isMigrated });
    const misfit = ownMisfitOf(kind.machine, decoded.root);
    if (misfit !== null) return { actor: null, reason: misfitReason(kind, misfit, isOlder) };
    const actor = newActor(around, record.id, record.incarnation, publisher);
    const shared = actor.listedActors();
    // `migrate` may have changed the stored form in place.
    const original = (): Stored => (isOlder ? decodeSnapshot(record.snapshot) : stored).root;
    const filled = withNewFields(kind.machine, decoded.root, shared, original);
    const root = withInvokeOptions(kind.machine, filled, isOlder, shared);
    const effects = actor.restore({ ...decoded, root }, record.snapshot);
    const isChanged = isOlder || filled !== decoded.root;
    const alwaysPaths = machinesWithAlways(kind.machine, root, shared, isChanged);
    if (!isChanged) return { actor, effects, migrated: null, alwaysPaths };
    const saved = actor.save();
    return { actor, effects: [...effects, ...saved.effects], migrated: steppedBy(around, saved), alwaysPaths };
  } catch (thrown) {
    return { actor: null, reason: `the snapshot cannot be restored: ${textOf(thrown)}` };
  }
}

/** Returns the machines of an activated actor that a new `always` moves. It tries them on a copy. */
export function dueAlways(
  around: Surroundings,
  record: ActorRecord,
  { alwaysPaths, migrated }: Activated,
  nowMs: number,
): readonly ActorPath[] {
  if (alwaysPaths.length === 0 || (record.pause !== null && record.pause.cause !== "snapshot")) return [];
  const copy = activate(around, { ...record, ...migrated }).actor;
  return copy === null ? [] : tryAlways(copy, alwaysPaths, nowMs);
}

function misfitReason({ settings, version }: ActorKind, misfit: string, isOlder: boolean): string {
  const reason = `the snapshot does not fit the machine: ${misfit}`;
  if (isOlder || settings.migrate === undefined) return reason;
  return `${reason}; migrate did not run, because the machine's version is unchanged (${version || "none"})`;
}

/** @throws if `migrate` fails */
export function migrate({ settings }: ActorKind, stored: DecodedSnapshot, from: string): DecodedSnapshot {
  if (settings.migrate === undefined) return stored;
  try {
    const root = settings.migrate(stored.root as StoredSnapshot, from);
    if (root?.status === "active") return { ...stored, root };
    // An async function is a mistake, but its rejection must not end the process.
    Promise.resolve(root).catch(() => {});
    throw new Error("it must return a snapshot with the status active, and must not be async");
  } catch (thrown) {
    throw new Error(`migrate failed for version "${from}": ${textOf(thrown)}`, { cause: thrown });
  }
}

/** @throws StepFailure */
export function steppedBy({ kind, bytesMax }: Surroundings, result: StepResult): Stepped {
  const { bytes, isDone, states, timers, invocations } = result;
  if (bytes.length > bytesMax) {
    throw new StepFailure(
      "tooLarge",
      `the snapshot has ${bytes.length} bytes, and the limit is ${bytesMax} (maxSnapshotBytes); keep less in the context, or raise the limit`,
    );
  }
  const tags = [...result.tags].toSorted();
  return {
    version: kind.version,
    snapshot: bytes,
    isDone,
    states,
    tags,
    index: indexOf(kind, result),
    timers,
    invocations,
  };
}

function indexOf({ settings }: ActorKind, { value, context, actor }: StepResult): Readonly<Record<string, IndexValue>> {
  const { index } = settings;
  if (index === undefined) return NO_INDEX;
  try {
    return indexFieldsOf(actor.reading(() => index({ value, context })));
  } catch (thrown) {
    throw toFailure(thrown);
  }
}

/** Checks what `index` has returned, and leaves out the fields that are undefined. @throws StepFailure */
export function indexFieldsOf(result: Readonly<Record<string, unknown>>): Readonly<Record<string, IndexValue>> {
  const fields = Object.entries(result).filter(([, field]) => field !== undefined);
  const [name] =
    fields.find(([key, field]) => !isStorableName(key) || key === "__proto__" || !isIndexValue(field)) ?? [];
  if (name !== undefined) {
    throw new StepFailure(
      "notStorable",
      `index.${name} must be a string of at most ${NAME_BYTES_MAX} bytes without NUL, a finite number, a boolean or null`,
    );
  }
  if (fields.length > INDEX_FIELDS_MAX) throw new StepFailure("tooLarge", `index has over ${INDEX_FIELDS_MAX} fields`);
  return Object.fromEntries(fields) as Record<string, IndexValue>;
}

function isIndexValue(value: unknown): boolean {
  return (
    value === null || value === "" || typeof value === "boolean" || Number.isFinite(value) || isStorableName(value)
  );
}
