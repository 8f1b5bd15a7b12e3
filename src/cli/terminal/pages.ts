/** The pages of `top` that are read again and again while they are shown. */
import { textOf } from "../../base/mishaps.js";
import type { Kind } from "../../operations/observe/explanations.js";
import type { Item, Page } from "./page.js";
import { toJson } from "./text.js";
import type { Visit } from "./visit.js";

export type Items = readonly (Item & { readonly id: string })[];

export class ReadPage implements Page {
  readonly title: string;
  readonly head: readonly string[];
  ids: readonly string[] = [];
  problem = "reading";
  readonly #read: () => Promise<Items>;
  #items = new Map<string, Item>();

  constructor(title: string, head: readonly string[], read: () => Promise<Items>) {
    this.title = title;
    this.head = head;
    this.#read = read;
  }

  item(id: string): Item {
    return this.#items.get(id) ?? { cells: [] };
  }

  async refresh(): Promise<void> {
    try {
      this.#items = new Map((await this.#read()).map((item) => [item.id, item]));
      this.ids = [...this.#items.keys()];
      this.problem = "";
    } catch (error) {
      this.problem = textOf(error);
    }
  }
}

function textPage(title: string, read: () => Promise<readonly string[]>): Page {
  return new ReadPage(title, [""], async () => (await read()).map((line, at) => ({ id: String(at), cells: [line] })));
}

/** Shows as JSON what `read` returns or resolves to. */
export function factsPage(title: string, read: () => unknown): Page {
  return textPage(title, async () => toJson(await read(), 2).split("\n"));
}

/** Enter leads to all that is known of it, `e` to its explanation. */
export function waysOf(visit: Visit, kind: Kind, id: string): Required<Pick<Item, "open" | "explain">> {
  const read = () => visit.observer.read("explain", { kind, id }, { payloads: true });
  return {
    open: () => factsPage(id, async () => (await read()).facts),
    explain: () => textPage(`explain ${id}`, async () => (await read()).lines),
  };
}
