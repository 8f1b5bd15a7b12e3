/** Changes as records have them: neighbours that set values in the same table, or delete from it, are one run, which names the table once. */
import type { Change } from "../../machines/state/log-machine.js";

/** `[table, key, value, key, value, …]` sets, `[table, [key, key, …]]` deletes, and so does `[table, key]`. */
export type Run = readonly [table: string, ...rest: unknown[]];

export function toRuns(changes: readonly Change[]): readonly Run[] {
  const runs: Run[] = [];
  let items: unknown[] = [];
  let last: Change | undefined;
  for (const change of changes) {
    const { table, key, value } = change;
    if (last?.table !== table || (last.value === undefined) !== (value === undefined)) {
      runs.push(value === undefined ? [table, (items = [key])] : (items = [table, key, value] satisfies Run));
    } else if (value === undefined) items.push(key);
    else items.push(key, value);
    last = change;
  }
  return runs;
}

export function forEachChange(run: Run, take: (change: Change) => void): void {
  const [table, keys] = run;
  if (Array.isArray(keys)) for (const key of keys as readonly string[]) take({ table, key, value: undefined });
  else for (let at = 1; at < run.length; at += 2) take({ table, key: run[at] as string, value: run[at + 1] });
}
