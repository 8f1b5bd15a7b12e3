/**
 * The differences between rows that the tree's stream carries. The server makes them and the page applies them. A patch
 * is relative to the node's last row, or for a new node to the row before it in the same event.
 */
import type { TreeRow } from "../../inspection/view/tree-view.js";

type Field = keyof TreeRow;

/** JSON has no `undefined`, so `null` removes an optional field. */
export type RowPatch = { readonly [Name in Field]?: TreeRow[Name] | null } & Pick<TreeRow, "path">;

/** Returns the patches that turn `told` into `rows`, and records them in `told`. */
export function takeChanged(told: Map<string, TreeRow>, rows: ReadonlyMap<string, TreeRow>): readonly RowPatch[] {
  const patches: RowPatch[] = [];
  let previous: TreeRow | undefined;
  for (const row of rows.values()) {
    const old = told.get(row.path);
    if (old === row) continue;
    patches.push(patchOf(row, old ?? previous));
    told.set(row.path, row);
    previous = row;
  }
  return patches;
}

/** Returns the paths that `rows` lacks, and deletes them from `told`. Call it after `takeChanged`. */
export function takeRemoved(told: Map<string, TreeRow>, rows: ReadonlyMap<string, TreeRow>): readonly string[] {
  const removed = told.size === rows.size ? [] : [...told.keys()].filter((path) => !rows.has(path));
  for (const path of removed) told.delete(path);
  return removed;
}

/** Returns the whole row for each patch of one event. */
export function patchedRows(
  patches: readonly RowPatch[],
  lastRowOf: (path: string) => TreeRow | undefined,
): readonly TreeRow[] {
  const rows: TreeRow[] = [];
  for (const patch of patches) rows.push(applyPatch(lastRowOf(patch.path) ?? rows.at(-1), patch));
  return rows;
}

function applyPatch(base: TreeRow | undefined, patch: RowPatch): TreeRow {
  const row = { ...base, ...patch };
  let field: Field;
  for (field in patch) if (patch[field] === null) Reflect.deleteProperty(row, field);
  return row as TreeRow;
}

function patchOf(row: TreeRow, base: TreeRow | undefined): RowPatch {
  const patch: Record<string, unknown> = { path: row.path };
  let field: Field;
  for (field in { ...base, ...row }) {
    if (!isSame(row[field], base?.[field])) patch[field] = row[field] ?? null;
  }
  return patch as RowPatch;
}

function isSame(value: unknown, other: unknown): boolean {
  if (!Array.isArray(value) || !Array.isArray(other)) return value === other;
  return value.length === other.length && value.every((each, place) => each === other[place]);
}
