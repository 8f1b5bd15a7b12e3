/** The pages of `top` that are read again and again while they are shown. */
import { textOf } from "../../mishaps.js";
import { locks, tasks, workstreams } from "../../services.js";
import type { Kind } from "../../observe/explanations.js";
import type { Action, Item, Page } from "./page.js";
import { toJson } from "./text.js";
import type { Visit } from "./visit.js";

/** Items of one list, at most. */
const LISTED = { limit: 200 };

type Items = readonly (Item & { readonly id: string })[];

interface Listing {
  readonly head: readonly string[];
  read(visit: Visit): Promise<Items>;
}

class ReadPage implements Page {
  readonly title: string;
  readonly head: readonly string[];
  ids: readonly string[] = [];
  problem = "reading";
  readonly #visit: Visit;
  readonly #listing: Listing;
  #items = new Map<string, Item>();
  /** One that is overdue is waited for again: readings must not pile up in an outage. */
  #reading: Promise<Items> | null = null;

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
      this.#reading ??= this.#listing.read(this.#visit).finally(() => (this.#reading = null));
      this.#items = new Map(
        (await this.#visit.observer.inTime("an answer", this.#reading)).map((item) => [item.id, item]),
      );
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
  return {
    open: () =>
      textPage(visit, id, async () =>
        linesOf((await visit.observer.read("explain", { kind, id }, { payloads: true })).facts),
      ),
    explain: () =>
      textPage(
        visit,
        `explain ${id}`,
        async () => (await visit.observer.read("explain", { kind, id }, { payloads: true })).lines,
      ),
  };
}

const cancel = (run: Action["run"]): Action => ({ key: "ctrl-d", name: "cancel", run });

const LISTINGS: Readonly<Record<string, Listing>> = {
  tasks: {
    head: ["TASK", "TYPE", "STATE", "WORKER"],
    async read(visit) {
      const board = tasks(visit.client);
      return (await board.list(LISTED)).map(({ id, type, state, worker }) => ({
        id,
        cells: [id, type, state, worker ?? "-"],
        ...waysOf(visit, "task", id),
        actions: [
          { key: "r", name: "retry", run: () => board.redrive(id) },
          cancel(() => board.cancel(id, `by ${visit.who}`)),
        ],
      }));
    },
  },
  workers: {
    head: ["WORKER", "HEALTH", "SLOTS", "DONE", "FAILED", "TYPES"],
    async read(visit) {
      const board = tasks(visit.client);
      return (await board.workers(LISTED)).map(({ id, health, used, slots, completed, failed, types }) => ({
        id,
        cells: [id, health, `${used}/${slots}`, String(completed), String(failed), types.join(" ")],
        open: () => textPage(visit, id, async () => linesOf(await board.worker(id))),
      }));
    },
  },
  locks: {
    head: ["LOCK", "WAITING", "HOLDERS"],
    async read(visit) {
      const service = locks(visit.client);
      const all = await Promise.all((await service.list(LISTED)).map((name) => service.describe(name)));
      return all.map(({ name, waiting, holders }) => ({
        id: name,
        cells: [name, String(waiting), holders.map(({ caller }) => caller).join(" ")],
        ...waysOf(visit, "lock", name),
      }));
    },
  },
  groups: {
    head: ["GROUP", "STATE"],
    async read(visit) {
      const service = workstreams(visit.client);
      return (await service.list()).map(({ name, state }) => ({
        id: name,
        cells: [name, state],
        ...waysOf(visit, "group", name),
        actions: [cancel(async () => (await service.get(name)).cancel(`by ${visit.who}`))],
      }));
    },
  },
  runs: {
    head: ["RUN", "WORKFLOW", "STATUS", "STEPS", "WAITS FOR"],
    async read(visit) {
      const [runs, signed] = [await visit.observer.source.runs(), { by: visit.who }];
      return (await runs.list(LISTED)).map(({ id, name, status, progress, waitsFor }) => ({
        id,
        cells: [id, name, status, `${progress.ended}/${progress.total}`, waitsFor.join(" ")],
        ...waysOf(visit, "run", id),
        actions: [
          { key: "h", name: "hold", run: () => runs.pause(id, signed) },
          { key: "u", name: "release", run: () => runs.resume(id, signed) },
          { key: "r", name: "retry", run: () => runs.rerun(id, signed) },
          cancel(() => runs.cancel(id, signed)),
        ],
      }));
    },
  },
};

/** By the names that follow `:`. */
export function servicePages(visit: Visit): Readonly<Record<string, () => Page>> {
  return Object.fromEntries(
    Object.entries(LISTINGS).map(([name, listing]) => [name, () => new ReadPage(visit, name, listing)]),
  );
}
