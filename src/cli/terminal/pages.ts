/** The pages of `top` that are read again and again while they are shown. */
import { textOf } from "../../mishaps.js";
import type { Kind } from "../../observe/explanations.js";
import type { Item, Page } from "./page.js";
import { toJson } from "./text.js";
import type { Visit } from "./visit.js";

export type Items = readonly (Item & { readonly id: string })[];

interface Listing {
  readonly head: readonly string[];
  read(visit: Visit): Promise<Items>;
}

export class ReadPage implements Page {
  readonly title: string;
  readonly head: readonly string[];
  ids: readonly string[] = [];
  problem = "reading";
  readonly #visit: Visit;
  readonly #listing: Listing;
  #items = new Map<string, Item>();

  constructor(visit: Visit, title: string, listing: Listing) {
    this.title = title;
    this.head = listing.head;
    this.#visit = visit;
    this.#listing = listing;
  }

  item(id: string): Item {
    return this.#items.get(id) ?? { cells: [] };
  }

  async refresh(): Promise<void> {
    try {
      this.#items = new Map((await this.#listing.read(this.#visit)).map((item) => [item.id, item]));
      this.ids = [...this.#items.keys()];
      this.problem = "";
    } catch (error) {
      this.problem = textOf(error);
    }
  }
}

export function textPage(visit: Visit, title: string, read: () => Promise<readonly string[]>): Page {
  const items = async (): Promise<Items> => (await read()).map((line, at) => ({ id: String(at), cells: [line] }));
  return new ReadPage(visit, title, { head: [""], read: items });
}

export function linesOf(facts: unknown): readonly string[] {
  return toJson(facts, 2).split("\n");
}

/** Enter leads to all that is known of it, `e` to its explanation. */
export function waysOf(visit: Visit, kind: Kind, id: string): Required<Pick<Item, "open" | "explain">> {
  const read = () => visit.observer.read("explain", { kind, id }, { payloads: true });
  return {
    open: () => textPage(visit, id, async () => linesOf((await read()).facts)),
    explain: () => textPage(visit, `explain ${id}`, async () => (await read()).lines),
  };
}
