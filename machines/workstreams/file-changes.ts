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

/** The files that two of the streams have changed without seeing each other's change, one conflict for each file. */
export function conflictsAmong(deliveries: Merge["deliveries"]): readonly FileConflict[] {
  const { conflicts } = planMerge({ target: new Map(), authors: new Map(), deliveries, lastWins: false });
  const betweenStreams = conflicts.filter(({ streams: [first] }) => first !== null);
  return [...new Map(betweenStreams.map((conflict) => [conflict.path, conflict])).values()];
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
  return `${path} was changed by ${first ?? "a program outside the group"} and by ${second}`;
}

export interface FolderMerge extends Omit<Merge, "target"> {
  /** The mode of each folder of the target, in octal. */
  readonly target: Versions;
  /** The files of the target after the merge. */
  readonly files: Versions;
}

/**
 * Merges changes of folders, whose version is their mode. A change with equal versions marks a folder that holds a
 * changed file: it returns with that mode if another stream has deleted it. Authors are kept as `path/`.
 */
export function planFolders({ target, files, deliveries, lastWins, ...earlier }: FolderMerge): MergePlan {
  const [merged, authors] = [new Map(target), new Map(earlier.authors)];
  const conflicts: FileConflict[] = [];
  for (const { stream, changes } of deliveries) {
    for (const { path, before, after } of changes) {
      const present = merged.get(path) ?? null;
      if (present !== null && after !== null && before === after) continue;
      const hasClash = present !== null && before !== null && after !== null && present !== before && present !== after;
      if (hasClash && !lastWins) conflicts.push({ path, streams: [authors.get(`${path}/`) ?? null, stream] });
      const isCreatedTwice = present !== null && before === null && after !== null;
      setVersion(merged, path, isCreatedTwice ? stricterMode(present, after) : after);
      authors.set(`${path}/`, stream);
    }
  }
  for (const path of [...merged.keys(), ...files.keys()].flatMap(foldersAbove))
    if (!merged.has(path)) setVersion(merged, path, target.get(path) ?? null);
  const fileAt = (path: string): string | null => (files.has(path) ? path : fileAbove(files, path));
  for (const path of merged.keys()) {
    const [file, author] = [fileAt(path), authors.get(`${path}/`)];
    if (file !== null && author !== undefined)
      conflicts.push({ path: file, streams: [authors.get(file) ?? null, author] });
  }
  // A file that replaces a folder removes it by itself.
  const changes = changesBetween(target, merged).filter(({ path }) => fileAt(path) === null);
  return { changes, authors, conflicts };
}

function stricterMode(one: string, other: string): string {
  return (Number.parseInt(one, 8) & Number.parseInt(other, 8)).toString(8);
}

/** The folders that contain a path, outermost first. */
export function foldersAbove(path: string): readonly string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}
