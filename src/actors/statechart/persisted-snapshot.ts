/**
 * Converts what plain XState's `getPersistedSnapshot` returns, directly or through JSON, into the stored form. It needs
 * no machine, so any caller can do it. `imported-snapshot.ts` adds what only the machine knows.
 */
import { propertyOf } from "../../base/mishaps.js";
import { isPlainPrototype } from "../../base/realms.js";
import { mapItems } from "../../base/sparse-arrays.js";
import { copyWith } from "../../statechart/plain-context.js";
import { type ActorPath, encodeSnapshot, type StoredReference } from "./snapshot-codec.js";
import type { StoredChild, StoredSnapshot } from "./stored-snapshot.js";
import { definedFields } from "./undefined-fields.js";
import { isStateValue } from "../../statechart/view.js";

/** Says why a snapshot cannot be imported. */
export class InvalidSnapshot extends Error {}

type Fields = Readonly<Record<string, unknown>>;

/** A persisted actor, and its place in the tree. */
interface Place {
  readonly id: string;
  readonly path: ActorPath;
  readonly snapshot: Fields;
  readonly parent: Place | null;
}

/** Stands for a reference to an actor until the snapshot is encoded. */
class Reference {
  readonly stored: StoredReference;

  constructor(stored: StoredReference) {
    this.stored = stored;
  }
}

const STATUSES: ReadonlySet<unknown> = new Set(["active", "done", "error", "stopped"]);
const CHILD_DEPTH_MAX = 128;

/** `id` is that of the durable actor. @throws InvalidSnapshot, StepFailure if a value cannot be stored */
export function encodePersisted(id: string, persisted: unknown): Uint8Array {
  if (!isObject(persisted) || !isStateValue(persisted["value"])) {
    const advice = typeof persisted === "string" ? "parse the JSON first" : "it has no state value";
    throw new InvalidSnapshot(`it must be an object that getPersistedSnapshot() returned; ${advice}`);
  }
  const { status } = persisted;
  if (status !== "active" && status !== "done")
    throw new InvalidSnapshot(`its status must be active or done, but is ${JSON.stringify(status)}`);
  const root = convert({ id, path: [], snapshot: persisted, parent: null }) as StoredSnapshot<unknown>;
  return encodeSnapshot(root, 1, (value) => (value instanceof Reference ? value.stored : undefined), Infinity);
}

function convert(place: Place): object {
  const { snapshot } = place;
  const { status, value } = snapshot;
  if (!STATUSES.has(status)) throw invalid(place, "the snapshot has no status");
  if (place.path.length > CHILD_DEPTH_MAX) throw invalid(place, "the children are nested too deeply");
  const data = (part: unknown): unknown => withReferences(part, place);
  const isMachine = isStateValue(value) && (place.parent === null || "children" in snapshot);
  if (!isMachine) return definedFields(data(snapshot) as Fields);
  const [context, output, error] = [snapshot["context"] ?? {}, snapshot["output"], snapshot["error"]].map(data);
  if (status !== "active") return definedFields({ status, value, context, output, error });
  return { status, value, context, historyValue: historyOf(place), children: childrenOf(place) };
}

/** Older versions of XState persist the whole definition of each remembered state. */
function historyOf(place: Place): StoredSnapshot["historyValue"] {
  const entries = entriesOf(place, "historyValue").map(([history, states]) => {
    const ids = Array.isArray(states) ? states.map((state) => propertyOf(state, "id")) : [null];
    if (ids.every((id) => typeof id === "string")) return [history, ids.map((id) => ({ id }))] as const;
    throw invalid(place, `the history ${history} is not a list of states`);
  });
  return Object.fromEntries(entries);
}

function childrenOf(parent: Place): StoredSnapshot["children"] {
  const entries = entriesOf(parent, "children").map(([id, child]): [string, StoredChild] => {
    const { src, snapshot, systemId, syncSnapshot } = isObject(child) ? child : ({} as Fields);
    if (typeof src !== "string" || !isObject(snapshot))
      throw invalid(parent, `the child ${id} needs a snapshot, and the name of its logic as src`);
    const options = {
      ...(typeof systemId === "string" && { systemId }),
      ...(syncSnapshot === true && { syncSnapshot }),
    };
    return [id, { src, snapshot: convert({ id, path: [...parent.path, id], snapshot, parent }), ...options }];
  });
  return Object.fromEntries(entries);
}

function entriesOf(place: Place, field: string): readonly (readonly [string, unknown])[] {
  const value = place.snapshot[field] ?? {};
  if (!isObject(value)) throw invalid(place, `${field} is not an object`);
  return Object.entries(value);
}

function withReferences(root: unknown, place: Place): unknown {
  return copyWith(root, (value, copyPart) => {
    const id = referencedId(value);
    if (id !== null) return new Reference(locate(id, place));
    if (Array.isArray(value)) return mapItems(value, copyPart);
    if (!isPlainPrototype(Object.getPrototypeOf(value))) return value;
    return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, copyPart(part)]));
  });
}

/** XState replaces the actors in a context by markers, but leaves those in the input of an invocation as they are. */
function referencedId(value: object): string | null {
  const isActor = propertyOf(value, "xstate$$type") === 1 || typeof propertyOf(value, "getSnapshot") === "function";
  const id = propertyOf(value, "id");
  return isActor && typeof id === "string" ? id : null;
}

/** XState persists only the id of an actor, so the nearest actor with that id is taken. */
function locate(id: string, from: Place): StoredReference {
  for (let place: Place | null = from; place !== null; place = place.parent) {
    const { children } = place.snapshot;
    if (isObject(children) && Object.hasOwn(children, id)) return { path: [...place.path, id], isStopped: false };
    if (place.parent === null && place.id === id) return { path: [], isStopped: false };
  }
  if (from.parent === null || from.snapshot["status"] !== "active") return { path: [id], isStopped: true };
  // The top machine's id is not persisted. If it were taken for a stopped actor, events to it would be dropped.
  const advice = "if that is the top machine, change the reference's id to the id of the imported actor";
  throw invalid(from, `a reference to the actor ${id} leads outside the snapshot; ${advice}, or else remove it`);
}

function invalid({ path }: Place, problem: string): InvalidSnapshot {
  return new InvalidSnapshot(path.map((id) => `in the child ${id}, `).join("") + problem);
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
