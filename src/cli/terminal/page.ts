/** What `top` shows at one time: a table, and the user's place in it. */
import { formatTable } from "../format.js";
import { type Filterable, Matches } from "./matches.js";
import type { Line, Tone } from "./screen.js";
import { fitted, printable } from "./text.js";

export interface Action {
  /** As `Top.press` gets it. */
  readonly key: string;
  readonly name: string;
  /** It asks for JSON first, and is run with that. */
  readonly takesInput?: boolean;
  /** `page` shows more than the effect. */
  run(input: unknown): Promise<{ readonly effect: string; readonly page?: Page }>;
}

export interface Item {
  readonly cells: readonly string[];
  readonly tone?: Tone;
  /** What its actions act on, if that is not its id. */
  readonly label?: string;
  /** Where Enter leads. */
  readonly open?: () => Page;
  /** Where `e` leads. */
  readonly explain?: () => Page;
  readonly actions?: readonly Action[];
}

export interface Page extends Filterable {
  readonly title: string;
  readonly head: readonly string[];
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
  #matches: Matches | null = null;
  #index = 0;
  #id: string | undefined;
  #first = 0;

  constructor(page: Page) {
    this.page = page;
  }

  /** Those that pass the filter. */
  get ids(): readonly string[] {
    if (this.filter === "") return this.page.ids;
    if (this.#matches?.filter !== this.filter) this.#matches = new Matches(this.page, this.filter);
    return this.#matches.ids;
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
  lines(count: number, columns: number): readonly Line[] {
    this.move(0);
    const { ids } = this;
    this.#first = Math.max(0, this.#index - count + 1, Math.min(this.#first, this.#index, ids.length - count));
    const items = ids.slice(this.#first, this.#first + count).map((id) => this.#item(id));
    const table = [this.page.head, ...items.map(({ cells }) => cells.map(printable))];
    const [head = "", ...texts] = formatTable(table.map((cells) => fitted(cells, this.page.spare, columns))).split(
      "\n",
    );
    const toneAt = (at: number): Tone => (this.#first + at === this.#index ? "selected" : (items[at]?.tone ?? "plain"));
    return [{ text: head, tone: "strong" }, ...texts.map((text, at) => ({ text, tone: toneAt(at) }))];
  }

  #item(id: string): Item {
    return this.page.item(id, { isFiltered: this.filter !== "" });
  }
}
