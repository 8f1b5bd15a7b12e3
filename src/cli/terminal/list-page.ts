/** Makes pages of `top` from readings that are lists. */
import type { Window } from "../../operations/observe/lists.js";
import type { ActionName, ActionParams, Read, ReadingName, ReadingParams } from "../../operations/observe/model.js";
import { toneOfState } from "../../operations/observe/words.js";
import type { Action, Page } from "./page.js";
import { factsPage, type Items, ReadPage } from "./pages.js";
import type { Tone } from "./screen.js";
import type { Columns } from "./subcommands.js";
import type { Visit } from "./visit.js";

interface List<Row> {
  read(offset: number): Promise<Pick<Window<Row>, "items" | "hasMore">>;
  /** The cell of a row, by the head of its column. */
  readonly columns: Columns<Row>;
  /** By default a row is known by its place, and Enter shows all of it. */
  item?(row: Row): Partial<Items[number]>;
}

const ACTION_KEYS: Readonly<Record<string, string>> = {
  hold: "h",
  pause: "h",
  pauseType: "h",
  release: "u",
  resume: "u",
  resumeType: "u",
  retry: "r",
  retryUndo: "r",
  restart: "r",
  recover: "c",
  run: "x",
  cancel: "ctrl-d",
  drain: "ctrl-d",
};

/** Whoever has the credentials for a terminal can read payloads anyway. */
export function read<Name extends ReadingName>(
  { observer }: Visit,
  name: Name,
  params: ReadingParams<Name>,
): Promise<Read<Name>> {
  return observer.read(name, params, { payloads: true });
}

/** One window of a list. If there is more, its last row leads to the next window. */
export function listPage<Row>(title: string, list: List<Row>, offset = 0): Page {
  const toItem = (row: Row, place: number): Items[number] => ({
    id: String(place),
    cells: Object.values(list.columns).map((cell) => String(cell(row) ?? "") || "-"),
    open: () => factsPage("details", () => row),
    ...list.item?.(row),
  });
  return new ReadPage(offset === 0 ? title : `${title} from ${offset + 1}`, Object.keys(list.columns), async () => {
    const { items, hasMore } = await list.read(offset);
    const more = { id: "", cells: ["more…"], open: () => listPage(title, list, offset + items.length) };
    return [...items.map(toItem), ...(hasMore ? [more] : [])];
  });
}

export function whole<Row>(items: readonly Row[]) {
  return { items, hasMore: false };
}

/** Leads to the pages that there are of one thing. */
export function menu(
  visit: Visit,
  id: string,
  pages: Readonly<Record<string, (visit: Visit, id: string) => Page>>,
): Page {
  return listPage(id, {
    read: () => Promise.resolve(whole(Object.entries(pages))),
    columns: { VIEW: ([name]) => name },
    item: ([, page]) => ({ open: () => page(visit, id) }),
  });
}

export function actionsOf<Name extends ActionName>(
  { observer, who }: Visit,
  names: readonly Name[],
  params: ActionParams<Name>,
): readonly Action[] {
  return names.map((action) => {
    const [, name = ""] = action.split(".");
    return {
      name: name.replace(/[A-Z]/, (letter) => ` ${letter.toLowerCase()}`),
      key: ACTION_KEYS[name] ?? "",
      run: () => observer.act(action, params, { who }),
    };
  });
}

export function toneOf(state: string): Tone {
  const tone = toneOfState(state);
  return tone === "bad" || tone === "warning" ? tone : "plain";
}

export function timeOf({ atMs }: { readonly atMs: number }): string {
  return new Date(atMs).toISOString().replace(/\.\d+/, "");
}
