/** The items of a page that pass a filter. Where the page tells which have changed, only those are looked at again. */
import { fitted } from "./text.js";

/** What a filter needs of a page. */
export interface Filterable {
  /** The place of a column that only wide terminals show, and that no filter sees. */
  readonly spare?: number;
  /** Of all items, in order; the same array as long as no item has changed, but for those in `changed`. */
  readonly ids: readonly string[];
  /** The ids of the items that are new or have changed since the filter has emptied this. */
  readonly changed?: Set<string>;
  item(id: string, options: { readonly isFiltered: boolean }): { readonly cells: readonly string[] };
}

export class Matches {
  readonly filter: string;
  readonly #page: Filterable;
  readonly #matches: (text: string) => boolean;
  /** The page's ids, as they were last seen. */
  #all: readonly string[] = [];
  #verdicts = new Map<string, boolean>();
  #ids: readonly string[] = [];

  constructor(page: Filterable, filter: string) {
    this.filter = filter;
    this.#page = page;
    this.#matches = matcherOf(filter);
  }

  /** In the page's order. */
  get ids(): readonly string[] {
    const hasTurned = this.#judgeChanged();
    const isOtherList = this.#all !== this.#page.ids;
    if (isOtherList) this.#judgeAll();
    if (hasTurned || isOtherList) this.#ids = this.#all.filter((id) => this.#verdicts.get(id));
    return this.#ids;
  }

  /** Returns whether a verdict is another one now. */
  #judgeChanged(): boolean {
    const turned = [...(this.#page.changed ?? [])].filter((id) => this.#verdicts.get(id) === !this.#passes(id));
    for (const id of turned) this.#verdicts.set(id, this.#verdicts.get(id) === false);
    this.#page.changed?.clear();
    return turned.length > 0;
  }

  #judgeAll(): void {
    const known = this.#page.changed === undefined ? null : this.#verdicts;
    this.#all = this.#page.ids;
    this.#verdicts = new Map(this.#all.map((id) => [id, known?.get(id) ?? this.#passes(id)]));
  }

  #passes(id: string): boolean {
    const { cells } = this.#page.item(id, { isFiltered: true });
    return this.#matches(fitted(cells, this.#page.spare, 0).join(" "));
  }
}

/** A regular expression, or plain text while it is none; `!` in front turns it round. */
function matcherOf(filter: string): (text: string) => boolean {
  const isInverse = filter.startsWith("!") && filter !== "!";
  const wanted = filter.replace(/^!/, "");
  try {
    const pattern = new RegExp(wanted, "i");
    return (text) => pattern.test(text) !== isInverse;
  } catch {
    return (text) => text.includes(wanted) !== isInverse;
  }
}
