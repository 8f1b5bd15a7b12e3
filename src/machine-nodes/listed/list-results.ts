/**
 * Runs the user's function `machineOptions.children`.
 *
 * LRS1. Its result for a snapshot is kept. Args that never compare equal, such as a new function, would otherwise replace
 *       their child for ever, because each replacement runs the projections again. It runs again only after it has
 *       thrown, and for `repeat`.
 * LRS2. While the machine runs it gets no former snapshot, whose context may have changed.
 * LRS3. A finished machine keeps its list, without the children that have not started and that its final step has removed.
 */
import type { AnyMachineSnapshot } from "xstate";
import { list } from "../../base/option-checks.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import type { ListedChild, ProjectionOptions } from "../../node-api/machine-options.js";
import { synchronous } from "../synchronous-result.js";
import type { Addressees } from "./addressees.js";
import { ListCopy } from "./list-copy.js";
import { EntryFinder, type ListResult, readEntries } from "./list-entries.js";

export class ListResults {
  readonly #runtime: NodeRuntime;
  readonly #options: ProjectionOptions;
  readonly #records: Addressees;
  readonly #copy = new ListCopy();
  /** The latest snapshot before a final state. */
  #active: AnyMachineSnapshot | null = null;
  #final: ListResult | null = null;
  #last: { readonly snapshot: AnyMachineSnapshot; readonly returned: unknown; again?: EntryFinder } | null = null;

  constructor(runtime: NodeRuntime, options: ProjectionOptions, records: Addressees) {
    this.#runtime = runtime;
    this.#options = options;
    this.#records = records;
  }

  stepped(snapshot: AnyMachineSnapshot): void {
    if (snapshot.status === "active") this.#active = snapshot;
  }

  crashed(): void {
    this.#active = null;
    this.#final = null;
  }

  /** Adds to `errors` what the function throws. */
  of(latest: AnyMachineSnapshot | undefined, errors?: unknown[]): ListResult {
    const snapshot = latest?.status === "active" ? latest : this.#active;
    if (latest === undefined || snapshot === null || this.#runtime.phase !== "running") return "none";
    try {
      if (this.#last?.snapshot !== snapshot) this.#last = { snapshot, returned: this.#run(snapshot) }; // LRS1
      if (this.#last.returned === null) return "unknown";
      const result = list("its result", this.#last.returned as readonly unknown[]);
      return latest.status === "done" ? (this.#final ??= this.#afterFinalStep(result, latest)) : result;
    } catch (error) {
      errors?.push(error);
      return "none";
    }
  }

  #run(snapshot: AnyMachineSnapshot): unknown {
    const result: unknown = synchronous(this.#options.children?.(snapshot));
    return Array.isArray(result) ? this.#copy.of(result) : result;
  }

  /** LRS3 */
  #afterFinalStep(before: readonly unknown[], final: AnyMachineSnapshot): ListResult {
    try {
      const last = this.#run(final);
      if (!Array.isArray(last) || last === before) return before;
      const finder = new EntryFinder(last);
      const entries = [...readEntries(before).entries.values()];
      return entries.filter((entry) => this.#records.hasStarted(entry) || finder.find(entry.id) !== undefined);
    } catch {
      // The function need not expect a final snapshot, and must not turn a finish into a crash.
      return before;
    }
  }

  /** The entry that a second run makes from the last snapshot. */
  repeat(id: string): ListedChild | undefined {
    const last = this.#last;
    try {
      if (last !== null) last.again ??= new EntryFinder(this.#options.children?.(last.snapshot) ?? []);
      return last?.again?.find(id);
    } catch {
      return undefined;
    }
  }
}
