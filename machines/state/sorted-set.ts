/**
 * A set of ids sorted by a pair of numbers, in a machine's tables, which themselves keep only the order of insertion.
 *
 * It is a treap: on average a change reads O(log n) rows and writes a constant number of them.
 */
import type { DraftTable } from "./draft-table.js";

export type SortKey = readonly [major: number, minor: number];

type Link = string | null;
type Node = readonly [key: SortKey, left: Link, right: Link];

export function isBefore(one: SortKey, other: SortKey): boolean {
  return one[0] === other[0] ? one[1] < other[1] : one[0] < other[0];
}

/** Scatters consecutive minor keys, which keeps the tree balanced. */
function heightOf([, minor]: SortKey): number {
  const mixed = Math.imul(minor ^ (minor >>> 16), 0x45d9f3b);
  return Math.imul(mixed ^ (mixed >>> 16), 0x45d9f3b);
}

export class SortedSet {
  readonly #roots: DraftTable;
  readonly #nodes: DraftTable;
  readonly #name: string;
  readonly #prefix: string;

  /** `roots` has the row `name` while the set is not empty. Sets may share `nodes` if their prefixes differ. */
  constructor(roots: DraftTable, name: string, nodes: DraftTable, prefix: string) {
    this.#roots = roots;
    this.#name = name;
    this.#nodes = nodes;
    this.#prefix = prefix;
  }

  /** Adds the id, or moves it to its new key. No two ids may have the same key. */
  set(id: string, key: SortKey): void {
    const former = this.#find(id)?.[0];
    if (former?.[0] === key[0] && former[1] === key[1]) return;
    this.delete(id);
    this.#setRoot(this.#insert(this.#root, id, key));
  }

  delete(id: string): void {
    const node = this.#find(id);
    if (node === undefined) return;
    this.#setRoot(this.#remove(this.#root, id, node));
    this.#nodes.delete(this.#prefix + id);
  }

  /** In ascending order. The set must not change meanwhile. */
  *entries(): Iterable<readonly [id: string, key: SortKey]> {
    const path: string[] = [];
    let link = this.#root;
    for (;;) {
      for (; link !== null; link = this.#node(link)[1]) path.push(link);
      const id = path.pop();
      if (id === undefined) return;
      const [key, , right] = this.#node(id);
      yield [id, key];
      link = right;
    }
  }

  get #root(): Link {
    return (this.#roots.get(this.#name) as string | undefined) ?? null;
  }

  #setRoot(root: Link): void {
    if (root !== this.#root) this.#roots.set(this.#name, root ?? undefined);
  }

  #find(id: string): Node | undefined {
    return this.#nodes.get(this.#prefix + id) as Node | undefined;
  }

  #node(id: string): Node {
    return this.#find(id) as Node;
  }

  #link(id: string, left: Link, right: Link): string {
    const node = this.#node(id);
    if (node[1] !== left || node[2] !== right) this.#nodes.set(this.#prefix + id, [node[0], left, right]);
    return id;
  }

  /** This method and the following ones return the new tops of the subtrees. */
  #insert(top: Link, id: string, key: SortKey): string {
    if (top === null || heightOf(key) > heightOf(this.#node(top)[0])) {
      this.#nodes.set(this.#prefix + id, [key, ...this.#split(top, key)] satisfies Node);
      return id;
    }
    const [topKey, left, right] = this.#node(top);
    if (isBefore(key, topKey)) return this.#link(top, this.#insert(left, id, key), right);
    return this.#link(top, left, this.#insert(right, id, key));
  }

  #remove(top: Link, id: string, node: Node): Link {
    if (top === null) return null;
    if (top === id) return this.#merge(node[1], node[2]);
    const [topKey, left, right] = this.#node(top);
    if (isBefore(node[0], topKey)) return this.#link(top, this.#remove(left, id, node), right);
    return this.#link(top, left, this.#remove(right, id, node));
  }

  #split(top: Link, key: SortKey): readonly [before: Link, after: Link] {
    if (top === null) return [null, null];
    const [topKey, left, right] = this.#node(top);
    const isAfter = isBefore(key, topKey);
    const [before, after] = this.#split(isAfter ? left : right, key);
    return isAfter ? [before, this.#link(top, after, right)] : [this.#link(top, left, before), after];
  }

  #merge(before: Link, after: Link): Link {
    if (before === null || after === null) return before ?? after;
    const [low, high] = [this.#node(before), this.#node(after)];
    if (heightOf(low[0]) > heightOf(high[0])) return this.#link(before, low[1], this.#merge(low[2], after));
    return this.#link(after, this.#merge(before, high[1]), high[2]);
  }
}
