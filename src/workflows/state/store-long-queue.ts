/** The `LongQueue` in the tree's store. A commit queues a ready run at its rank, so only due timers need `promote`. */
import type { StoreVersion } from "../../../machines/store/requests.js";
import type { Store } from "../../coordination/store/store-api.js";
import { FREE_MAX, type FreeRun, type LongQueue, type QueueFilter } from "./state-manager.js";
import {
  duePrefix,
  INDEXED_FORMATS,
  type Indexed,
  PARKED,
  planPromotion,
  positionIn,
  type QueuedRun,
  queuedRunOf,
  readHead,
  runKey,
} from "./store-layout.js";

const FIRST_POSITION = PARKED + 1;

export class StoreLongQueue implements LongQueue {
  readonly #store: Store;
  /** The position from which the next `promote` reads. */
  #fromMs = FIRST_POSITION;

  constructor(store: Store) {
    this.#store = store;
  }

  async promote(nowMs: number): Promise<void> {
    for (const format of INDEXED_FORMATS) {
      for await (const page of this.#pages(format, this.#fromMs, nowMs)) {
        const late = page.filter((entry) => queuedRunOf(entry).rankMs < positionIn(entry));
        for (const entry of late) await this.#promote(entry.value as Indexed);
      }
    }
    this.#fromMs = nowMs;
  }

  async search(nowMs: number, { exceptDemands, exceptExecutors }: QueueFilter): Promise<readonly FreeRun[]> {
    const isWanted = ({ demands, nextExecutor = "" }: Indexed): boolean =>
      demands?.every((demand) => !exceptDemands.includes(demand)) === true && !exceptExecutors.includes(nextExecutor);
    const searchFormat = async (format: number): Promise<readonly QueuedRun[]> => {
      const found: QueuedRun[] = [];
      for await (const page of this.#pages(format, FIRST_POSITION, nowMs)) {
        found.push(...page.map(queuedRunOf).filter(isWanted));
        if (found.length >= FREE_MAX) break;
      }
      return found;
    };
    const runs = (await Promise.all(INDEXED_FORMATS.map(searchFormat))).flat();
    return runs.toSorted((one, other) => one.rankMs - other.rankMs).slice(0, FREE_MAX);
  }

  async count(nowMs: number): Promise<number> {
    let count = 0;
    for (const format of INDEXED_FORMATS)
      for await (const page of this.#pages(format, FIRST_POSITION, nowMs)) count += page.length;
    return count;
  }

  async #promote({ id, version }: Indexed): Promise<void> {
    const entry = await this.#store.get(runKey(id));
    const head = entry && readHead(entry);
    if (head?.summary.version === version) await this.#store.transaction(planPromotion(head));
  }

  /** Reads the keys under `due/` between two positions, both included. */
  async *#pages(format: number, fromMs: number, untilMs: number): AsyncGenerator<readonly StoreVersion[]> {
    let after: string | undefined = duePrefix(format, fromMs);
    while (after !== undefined) {
      const { entries } = await this.#store.list(duePrefix(format), { after, limit: FREE_MAX });
      const page: readonly StoreVersion[] = entries.filter((entry) => positionIn(entry) <= untilMs);
      yield page;
      after = page[FREE_MAX - 1]?.key;
    }
  }
}
