/** The first page of `top`: a followed subtree. */
import type { TreeChange, TreeView } from "../../index.js";
import { toneOfNode } from "../../operations/observe/words.js";
import type { Item, Page } from "./page.js";
import { EPOCH_COLUMN, hasMachineState, indented, treeCells, treeHead } from "./text.js";

/** Where keys lead from a node. */
type Ways = (path: string) => Omit<Item, "cells" | "tone">;

export class TreePage implements Page {
  readonly title: string;
  readonly spare = EPOCH_COLUMN;
  readonly changed = new Set<string>();
  ids: readonly string[];
  readonly #view: TreeView;
  readonly #ways: Ways;
  /** It stays true, so that the columns do not move while the only machine restarts. */
  #hasMachines: boolean;

  constructor(view: TreeView, ways: Ways) {
    this.#view = view;
    this.#ways = ways;
    this.ids = view.list().map(({ path }) => path);
    this.title = this.ids[0] ?? "";
    this.#hasMachines = [...view.rows.values()].some(hasMachineState);
  }

  get head(): readonly string[] {
    return treeHead(this.#hasMachines);
  }

  get problem(): string {
    return this.#view.rows.get(this.title)?.unseen ?? "";
  }

  /** Sorts only when nodes came or went. */
  take({ changed, removed }: TreeChange): void {
    for (const { path } of changed) this.changed.add(path);
    for (const path of removed) this.changed.delete(path);
    if (changed.some(hasMachineState)) this.#hasMachines = true;
    const isSame = removed.length === 0 && this.ids.length === this.#view.rows.size;
    if (!isSame) this.ids = this.#view.list().map(({ path }) => path);
  }

  item(path: string, { isFiltered }: { readonly isFiltered: boolean }): Item {
    const row = this.#view.rows.get(path);
    if (row === undefined) return { cells: [path] };
    const tone = toneOfNode(row);
    return {
      cells: treeCells(row, { name: isFiltered ? path : indented(path, this.title), hasMachines: this.#hasMachines }),
      tone: tone === "good" ? "plain" : tone,
      ...this.#ways(path),
    };
  }
}
