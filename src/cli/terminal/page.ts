/** What `top` shows at one time: a table, and the user's place in it. */
import { formatTable } from "../format.js";
import type { Line, Tone } from "./screen.js";
import { printable } from "./text.js";

export interface Action {
  /** As `Top.press` gets it. */
  readonly key: string;
  readonly name: string;
  run(): Promise<{ readonly effect: string }>;
}

export interface Item {
  readonly cells: readonly string[];
  readonly tone?: Tone;
  /** Where Enter leads. */
  readonly open?: () => Page;
  /** Where `e` leads. */
  readonly explain?: () => Page;
  readonly actions?: readonly Action[];
}

export interface Page {
  readonly title: string;
  readonly head: readonly string[];
  /** Of all items, in order; the same array as long as no item has changed. */
  readonly ids: readonly string[];
  /** Why what it shows is missing or old; empty while it is not. */
  readonly problem: string;
  /** Asked only for those that are seen, unless a filter is set. */
  item(id: string, options: { readonly isFiltered: boolean }): Item;
  /** Reads it anew; never rejects. */
  refresh?(): Promise<void>;
}

export class Place {
  readonly page: Page;
  filter = "";
  #matched = { of: [] as readonly string[], by: "", ids: [] as readonly string[] };
  #index = 0;
  #id: string | undefined;
  #first = 0;

  constructor(page: Page) {
    this.page = page;
  }

  /** Those that pass the filter. */
  get ids(): readonly string[] {
    const { ids } = this.page;
    if (this.filter === "") return ids;
    if (this.#matched.of !== ids || this.#matched.by !== this.filter) {
      const passes = matcherOf(this.filter);
      this.#matched = { of: ids, by: this.filter, ids: ids.filter((id) => passes(this.#item(id).cells.join(" "))) };
    }
    return this.#matched.ids;
  }

  get selected(): (Item & { readonly id: string }) | undefined {
    this.move(0);
    return this.#id === undefined ? undefined : { ...this.#item(this.#id), id: this.#id };
  }

  /** The selection stays with its item while others come and go. */
  move(by: number): void {
    const { ids } = this;
    const found = ids[this.#index] === this.#id ? this.#index : ids.indexOf(this.#id ?? "");
    this.#index = Math.max(0, Math.min(ids.length - 1, (found === -1 ? this.#index : found) + by));
    this.#id = ids[this.#index];
  }

  /** The head, and up to so many items around the selected one. */
  lines(count: number): readonly Line[] {
    this.move(0);
    const { ids } = this;
    this.#first = Math.max(0, this.#index - count + 1, Math.min(this.#first, this.#index, ids.length - count));
    const items = ids.slice(this.#first, this.#first + count).map((id) => this.#item(id));
    const [head = "", ...texts] = formatTable([
      this.page.head,
      ...items.map(({ cells }) => cells.map(printable)),
    ]).split("\n");
    const toneAt = (at: number): Tone => (this.#first + at === this.#index ? "selected" : (items[at]?.tone ?? "plain"));
    return [{ text: head, tone: "strong" }, ...texts.map((text, at) => ({ text, tone: toneAt(at) }))];
  }

  #item(id: string): Item {
    return this.page.item(id, { isFiltered: this.filter !== "" });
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
