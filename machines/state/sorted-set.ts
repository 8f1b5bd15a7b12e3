/**
 * A set of ids sorted by a pair of numbers, in a machine's tables, which themselves keep only the order of insertion.
 *
 * Most ids come in ascending order, and are appended to a table. The others go into a treap, where on average a change
 * reads O(log n) rows and writes a constant number of them. So does the first, which spares a set of one id a table.
 */
import type { DraftTable } from "./draft-table.js";

export type SortKey = readonly [major: number, minor: number];

type Link = string | null;
type Node = readonly [key: SortKey, left: Link, right: Link];
/** No appended id has a key after `last`. */
type Head = readonly [root: Link, last: SortKey];
type Entry = readonly [id: string, key: SortKey];

export function isBefore(one: SortKey, other: SortKey): boolean {
  return one[0] === other[0] ? one[1] < other[1] : one[0] < other[0];
}

/** Scatters consecutive minor keys, which keeps the tree balanced. */
function heightOf([, minor]: SortKey): number {
  const mixed = Math.imul(minor ^ (minor >>> 16), 0x45d9f3b);
  return Math.imul(mixed ^ (mixed >>> 16), 0x45d9f3b);
}

/** The tables of a set. Sets may share `heads` if their names differ, and `nodes` if their prefixes do. */
export interface SetTables {
  /** Has the row `name` while the set is not empty. */
  readonly heads: DraftTable;
  readonly name: string;
  readonly appended: DraftTable;
  readonly nodes: DraftTable;
  readonly prefix: string;
}

export class SortedSet {
  readonly #heads: DraftTable;
  readonly #name: string;
  readonly #appended: DraftTable;
  readonly #nodes: DraftTable;
  readonly #prefix: string;

  constructor({ heads, name, appended, nodes, prefix }: SetTables) {
    this.#heads = heads;
    this.#name = name;
    this.#appended = appended;
    this.#nodes = nodes;
    this.#prefix = prefix;
  }

  /** Adds the id, or moves it to its new key. No two ids may have the same key. */
  set(id: string, key: SortKey): void {
    const former = (this.#appended.get(id) as SortKey | undefined) ?? this.#find(id)?.[0];
    if (former?.[0] === key[0] && former[1] === key[1]) return;
    if (former !== undefined) this.delete(id);
    const [root, last] = this.#head ?? [null, key];
    // A row that one decision deletes and sets again keeps its old place in its table.
    if (isBefore(last, key) && !this.#appended.isWritten(id)) {
      this.#appended.set(id, key);
      this.#setHead(root, key);
    } else this.#setHead(this.#insert(root, id, key), last);
  }

  delete(id: string): void {
    const head = this.#head;
    if (head === undefined) return;
    let root = head[0];
    if (this.#appended.get(id) === undefined) root = this.#deleteNode(root, id);
    else this.#appended.delete(id);
    if (root === null && this.#appended.size === 0) this.#heads.delete(this.#name);
    else this.#setHead(root, head[1]);
  }

  /** In ascending order. The set must not change meanwhile. */
  *entries(): Iterable<Entry> {
    const tree = this.#treeEntries();
    let next = tree.next();
    for (const entry of this.#appended.entries() as Iterable<Entry>) {
      for (; next.done !== true && isBefore(next.value[1], entry[1]); next = tree.next()) yield next.value;
      yield entry;
    }
    for (; next.done !== true; next = tree.next()) yield next.value;
  }

  *#treeEntries(): Generator<Entry> {
    const path: string[] = [];
    let link = this.#head?.[0] ?? null;
    for (;;) {
      for (; link !== null; link = this.#node(link)[1]) path.push(link);
      const id = path.pop();
      if (id === undefined) return;
      const [key, , right] = this.#node(id);
      yield [id, key];
      link = right;
    }
  }

  get #head(): Head | undefined {
    return this.#heads.get(this.#name) as Head | undefined;
  }

  #setHead(root: Link, last: SortKey): void {
    const head = this.#head;
    if (head?.[0] !== root || head[1] !== last) this.#heads.set(this.#name, [root, last] satisfies Head);
  }

  /** Returns the new root. */
  #deleteNode(root: Link, id: string): Link {
    const node = this.#find(id);
    if (node === undefined) return root;
    const top = this.#remove(root, id, node);
    this.#nodes.delete(this.#prefix + id);
    return top;
  }

  #find(id: string): Node | undefined {
    return this.#nodes.size === 0 ? undefined : (this.#nodes.get(this.#prefix + id) as Node | undefined);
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
