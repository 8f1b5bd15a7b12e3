/** The tree as the stream has told it. */
import { signal } from "@preact/signals";
import type { TreeRow } from "../../../inspection/view/tree-view.js";
import { patchedRows } from "../row-patches.js";
import type { RowsEvent } from "../wire.js";

export interface Entry {
  /** As the stream has told it. */
  told: TreeRow;
  /** As it is shown: its state is UNKNOWN while a node above it does not answer. */
  row: TreeRow;
  readonly id: string;
  readonly parentPath: string;
  /** By id, numbers by their value. */
  children: Entry[];
}

const ORDER = new Intl.Collator("en", { numeric: true });
const entries = new Map<string, Entry>();

/** Entries change in place; the signal gets a new value after each event. */
export const tree = signal<{ readonly top?: Entry | undefined; readonly entries: ReadonlyMap<string, Entry> }>({
  entries,
});

/** The pool in which `startApp` puts its replicas. A tree that has it is an application. */
export function replicaPool(): Entry | undefined {
  return tree.value.top?.children.find(({ id }) => id === "replicas");
}

/** Whether the root runs without `hosting`. False while the tree is unknown. */
export function lacksServices(): boolean {
  const { top } = tree.value;
  return top !== undefined && !top.row.serves.includes("ft-host@1");
}

export function takeRows({ isFirst, changed, removed }: RowsEvent): void {
  if (isFirst) entries.clear();
  const added = applyPatches(changed);
  const parents = new Set([...added.map(({ parentPath }) => parentPath), ...removed.map(parentOf)]);
  for (const path of removed) entries.delete(path);
  for (const entry of added) entries.get(entry.parentPath)?.children.push(entry);
  for (const path of parents) tidy(entries.get(path));
  const top = added.find(({ parentPath }) => parentPath === "") ?? tree.peek().top;
  if (top) show(top, "");
  tree.value = { entries, top };
}

export function forgetRows(): void {
  entries.clear();
  tree.value = { entries };
}

/** The rows below a node that does not answer are old. If that is the root, the whole page says that it is stale. */
function show(entry: Entry, whyUnknown: string): void {
  const { told, parentPath, children } = entry;
  entry.row = whyUnknown ? { ...told, state: "UNKNOWN" as TreeRow["state"], unseen: whyUnknown } : told;
  const whyBelow = whyUnknown || (parentPath && told.unseen && `${told.path} does not answer`);
  for (const child of children) show(child, whyBelow);
}

/** Returns the new entries. */
function applyPatches(patches: RowsEvent["changed"]): readonly Entry[] {
  const added: Entry[] = [];
  for (const row of patchedRows(patches, (path) => entries.get(path)?.told)) {
    const entry = entries.get(row.path);
    if (entry !== undefined) entry.told = row;
    else
      added.push({
        told: row,
        row,
        id: row.path.slice(row.path.lastIndexOf(".") + 1),
        parentPath: parentOf(row.path),
        children: [],
      });
  }
  for (const entry of added) entries.set(entry.row.path, entry);
  return added;
}

function tidy(parent: Entry | undefined): void {
  if (parent === undefined) return;
  const present = parent.children.filter(({ row }) => entries.has(row.path));
  parent.children = present.toSorted((left, right) => ORDER.compare(left.id, right.id));
}

/** Empty for the root. */
function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf(".")));
}

/** Each node before its children, but nothing below the closed ones. */
export function flatten(entry: Entry, closed?: ReadonlySet<string>, list: Entry[] = []): readonly Entry[] {
  list.push(entry);
  if (entry.children.length > 0 && !closed?.has(entry.row.path))
    for (const child of entry.children) flatten(child, closed, list);
  return list;
}
