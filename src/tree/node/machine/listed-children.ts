/**
 * Makes a node's children follow `machineOptions.children`. `ChildList` decides, and this class acts on the supervisor.
 *
 * LCH1. A bad entry is a problem of its own, and the other entries are started all the same.
 * LCH2. The same array as before is not read again, so a step costs the same among any number of children.
 * LCH3. A child that leaves the list first gets the events that wait for it, for up to a second.
 */
import { isDeepStrictEqual } from "node:util";
import { ChildList, type ListEntry } from "../../../../machines/supervision/child-list.js";
import { InvalidOptionError } from "../../../base/errors.js";
import { textOf } from "../../../base/mishaps.js";
import { list, record } from "../../../base/option-checks.js";
import { assertToken } from "../../protocol/path.js";
import { untilTrue } from "../ending/shutdown.js";
import { assertDynamicChild } from "../options/child-options.js";
import type { NodeRuntime } from "../runtime.js";

const LAST_EVENTS_MS = 1_000;

export interface ListedChildrenPort {
  readonly runtime: NodeRuntime;
  /** Whether events of the machine wait for this path. */
  hasEventsFor(path: string): boolean;
  /** Asks for another call of `follow`. */
  schedule(): void;
}

export class ListedChildren {
  readonly #port: ListedChildrenPort;
  readonly #list = new ChildList(areEqual);
  /** The declarations of the started entries. They tell those from a later child of `startChild` with the same id. */
  readonly #specs = new Map<string, unknown>();
  #lastResult: unknown = null;
  /** Why entries of the last list are invalid. */
  #errors: readonly unknown[] = [];

  constructor(port: ListedChildrenPort) {
    this.#port = port;
  }

  /** Whether the child with this id comes from the list. */
  has(id: string): boolean {
    return this.#specs.has(id) && this.#specs.get(id) === this.#port.runtime.owned.spec(id);
  }

  /** Whether the child has left the list or is being replaced, and has not ended yet. */
  isStopping(id: string): boolean {
    return this.#list.isStopping(id);
  }

  isBeingReplaced(id: string): boolean {
    return this.#list.isBeingReplaced(id);
  }

  /** Takes the result of the user's function. @throws for bad entries, after it has handled the others (LCH1) */
  follow(result: unknown): void {
    const isSame = result === this.#lastResult && Array.isArray(result); // LCH2
    const startable = isSame ? this.#list.takeStartable() : this.#update(result);
    const errors = [...this.#errors, ...startable.flatMap((entry) => this.#start(entry))];
    if (errors.length === 1) throw errors[0];
    if (errors.length > 1) throw new AggregateError(errors, `${textOf(errors[0])} (and ${errors.length - 1} more)`);
  }

  /** Stops all listed children. */
  clear(): void {
    this.follow([]);
  }

  /** Stops what is no longer listed, and returns the entries to start. */
  #update(result: unknown): readonly ListEntry[] {
    const { entries, errors } = readEntries(list("its result", result as readonly unknown[]));
    this.#lastResult = result;
    this.#errors = errors;
    const { stop, start } = this.#list.update(entries);
    for (const id of stop) void this.#stop(id);
    // A predecessor that has finished is gone at once, and events for its successor must find that one.
    return [...start, ...this.#list.takeStartable()];
  }

  /** Returns the error, if there is one. */
  #start(entry: ListEntry): readonly unknown[] {
    const { operations, owned } = this.#port.runtime;
    try {
      operations.startListed(entry);
      this.#specs.set(entry.id, owned.spec(entry.id));
      return [];
    } catch (error) {
      this.#list.rejected(entry.id);
      return [error];
    }
  }

  async #stop(id: string): Promise<void> {
    const { core, owned } = this.#port.runtime;
    const path = `${core.path}.${id}`;
    const mayStop = (): boolean => this.#list.isListed(id) || !this.#port.hasEventsFor(path);
    const untilMs = core.now() + LAST_EVENTS_MS;
    if (!mayStop()) await untilTrue(core, mayStop, { deadlineAtMs: () => untilMs, wait: core.wait.bind(core) }); // LCH3
    if (this.has(id)) await owned.supervision.terminate(id);
    this.#specs.delete(id);
    this.#list.gone(id);
    this.#port.schedule();
  }
}

interface Entries {
  readonly entries: ReadonlyMap<string, ListEntry>;
  readonly errors: readonly unknown[];
}

/** Of several entries with one id, the first counts. */
function readEntries(result: readonly unknown[]): Entries {
  const entries = new Map<string, ListEntry>();
  const errors: unknown[] = [];
  for (const given of result) {
    try {
      const entry = checkEntry(given);
      const first = entries.get(entry.id);
      if (first === undefined) entries.set(entry.id, entry);
      else if (!areEqual(first.args, entry.args)) throw new InvalidOptionError("child.id", entry.id, "listed once");
    } catch (error) {
      errors.push(error);
    }
  }
  return { entries, errors };
}

/** @throws InvalidOptionError, InvalidPathError */
function checkEntry(given: unknown): ListEntry {
  const entry = record("child", given as ListEntry);
  assertDynamicChild(entry);
  assertToken("child.id", entry.id);
  return entry;
}

/** Most args are flat, and a deep comparison of hundreds would take a millisecond at each step. */
function areEqual(one: unknown, other: unknown): boolean {
  return Object.is(one, other) || isFlatCopy(one, other) || isDeepStrictEqual(one, other);
}

function isFlatCopy(one: unknown, other: unknown): boolean {
  if (!isPlain(one) || !isPlain(other)) return false;
  const keys = Object.keys(one);
  return keys.length === Object.keys(other).length && keys.every((key) => key in other && one[key] === other[key]);
}

function isPlain(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
