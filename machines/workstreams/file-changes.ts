/** Changes of files as data: what a stream has changed, and whether the changes of several go together. */

/** The version of each file, by its path with `/`. Equal versions stand for equal content and mode. */
export type Versions = ReadonlyMap<string, string>;

/** Null stands for no file. */
export interface FileChange {
  readonly path: string;
  readonly before: string | null;
  readonly after: string | null;
}

export interface FileConflict {
  /** Relative to the target. */
  readonly path: string;
  /** Who changed it first and second; null for somebody outside the group. */
  readonly streams: readonly [first: string | null, second: string];
}

export interface Merge {
  readonly target: Versions;
  /** Which stream changed each path last, in earlier merges. */
  readonly authors: ReadonlyMap<string, string>;
  readonly deliveries: readonly { readonly stream: string; readonly changes: readonly FileChange[] }[];
  readonly lastWins: boolean;
}

export interface MergePlan {
  readonly changes: readonly FileChange[];
  readonly authors: ReadonlyMap<string, string>;
  readonly conflicts: readonly FileConflict[];
}

/** Deletions come first: they may make room for a file or directory of the same name. */
export function changesBetween(old: Versions, present: Versions): readonly FileChange[] {
  const paths = [...Array.from(old.keys()).filter((path) => !present.has(path)), ...present.keys()];
  const all = paths.map((path) => ({ path, before: old.get(path) ?? null, after: present.get(path) ?? null }));
  return all.filter(({ before, after }) => before !== after);
}

export function setVersion(versions: Map<string, string>, path: string, version: string | null): void {
  if (version === null) versions.delete(path);
  else versions.set(path, version);
}

/** A change counts only on the version that its stream saw. Equal changes conflict, too: two that add 1 to a counter write the same. */
export function planMerge({ target, deliveries, lastWins, ...earlier }: Merge): MergePlan {
  const [merged, authors] = [new Map(target), new Map(earlier.authors)];
  const conflicts: FileConflict[] = [];
  for (const { stream, changes } of deliveries) {
    for (const { path, before, after } of changes) {
      const first = authors.get(path) ?? null;
      const isUnseen = (merged.get(path) ?? null) !== before;
      if (isUnseen && !lastWins) conflicts.push({ path, streams: [first === stream ? null : first, stream] });
      setVersion(merged, path, after);
      authors.set(path, stream);
    }
  }
  return { changes: changesBetween(target, merged), authors, conflicts: [...conflicts, ...clashes(merged, authors)] };
}

/** Paths that one wants as a file and another as a directory. */
function* clashes(merged: Versions, authors: ReadonlyMap<string, string>): Iterable<FileConflict> {
  for (const inner of merged.keys()) {
    const path = fileAbove(merged, inner);
    if (path === null) continue;
    const [one = null, other = null] = [authors.get(path), authors.get(inner)];
    yield { path, streams: other === null ? [null, one ?? ""] : [one, other] };
  }
}

/** The file or link that stands where this path needs a directory. */
export function fileAbove(versions: Versions, path: string): string | null {
  for (let end = path.indexOf("/"); end !== -1; end = path.indexOf("/", end + 1)) {
    if (versions.has(path.slice(0, end))) return path.slice(0, end);
  }
  return null;
}

export function describeConflict({ path, streams: [first, second] }: FileConflict): string {
  return `${path} was changed by ${first ?? "somebody outside the group"} and by ${second}`;
}
