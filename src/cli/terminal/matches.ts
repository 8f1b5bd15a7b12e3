/** The items of a page that pass a filter. Where the page tells which have changed, only those are looked at again. */
import type { Page } from "./page.js";
import { fitted } from "./text.js";

export class Matches {
  readonly filter: string;
  readonly #page: Page;
  readonly #matches: (text: string) => boolean;
  /** The page's ids, as they were last seen. */
  #all: readonly string[] = [];
  #verdicts = new Map<string, boolean>();
  #ids: readonly string[] = [];

  constructor(page: Page, filter: string) {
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
