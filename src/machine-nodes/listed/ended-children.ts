/**
 * Watches the entries of listed children that have ended. A machine may take such an entry out and put it back in two steps
 * of one iteration, to run the child again. The iteration's last list would not show that.
 *
 * LCH4. An entry is declared once. So a child that has ended stays down until a step removes or changes its entry, even if
 *       the same iteration undoes that. For a running child, only the iteration's last list counts.
 */
import type { SupervisionDecision } from "../../../machines/supervision/supervision.js";
import type { Addressees } from "./addressees.js";
import type { ListReader, ListResult } from "./list-entries.js";

/** The decisions by which a child goes on after an end. */
const REVIVALS: ReadonlySet<string> = new Set(["restarting", "cooling", "started", "adopted"]);

export class EndedChildren {
  /** The ids in the phase `declared` whose children have ended, or are about to. */
  readonly ids = new Set<string>();
  readonly #records: Addressees;
  readonly #list: ListReader;

  constructor(records: Addressees, list: ListReader) {
    this.#records = records;
    this.#list = list;
  }

  /** The child has finished, has lost its session, or is being terminated. */
  add(id: string): void {
    if (this.#records.declared.get(id)?.phase === "declared" && this.#records.isOwnedByList(id)) this.ids.add(id);
  }

  /** Call it for each decision of the supervisor. */
  decided({ id, decision }: SupervisionDecision): void {
    if (decision === "finished" || decision === "terminated") this.add(id);
    else if (REVIVALS.has(decision) && this.#records.isOwnedByList(id)) this.ids.delete(id);
  }

  /** Call it with each step's list while there are any `ids`. Marks the records whose entries have left it (LCH4). */
  noteRemovals(result: ListResult): void {
    const hasEnded = (id: string): boolean => this.ids.has(id);
    for (const id of this.#list.changedIn(result, hasEnded)) {
      const child = hasEnded(id) ? this.#records.declared.get(id) : undefined;
      if (child === undefined || this.#records.isFor(child, this.#list.find(id, result))) continue;
      child.phase = "removed";
      this.ids.delete(id);
      this.#list.forget(id);
    }
  }
}
