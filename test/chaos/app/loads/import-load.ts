/** Imports: tasks whose handler leaves its loop when its signal aborts, and returns the number of rows that it has done. */
import { setTimeout as sleep } from "node:timers/promises";
import { type AppOptions, operation, task } from "fractal-tree/app";
import type { Caller } from "../caller.js";
import { IMPORT_ROWS } from "../records.js";

const ROW_MS = 150;

const importRows = task("import", operation<void, number>());

export function importHandler(): NonNullable<AppOptions["tasks"]> {
  const handle = async ({ signal }: { readonly signal: AbortSignal }): Promise<number> => {
    let rows = 0;
    for (; rows < IMPORT_ROWS && !signal.aborted; rows++) await sleep(ROW_MS);
    return rows;
  };
  return importRows.handler(handle, { slots: 4 });
}

export function startImportLoad(caller: Caller): void {
  void caller.every(1_000, async () => {
    const id = caller.nextId("import");
    caller.journal.write({ type: "importCreating", id });
    const created = await caller.unless(["TOO_MANY_TASKS"], () =>
      caller.app.tasks.create(importRows, undefined, { id }),
    );
    // The task may be past its retention when the run ends.
    created?.result.then(
      (rows) => caller.journal.write({ type: "imported", id, rows }),
      () => {},
    );
  });
}
