/**
 * Finds the runs that have ended or were deleted between two polls, in the store's history. A poll of an unchanged store is
 * one small request, however many runs are awaited.
 *
 * It asks instead of watching, because a watch needs a lease, and notices a lost push only after seconds.
 */
import type { StoreChanges, StoreRequest, StoreVersion } from "../../../machines/store/requests.js";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import { propertyOf } from "../../base/mishaps.js";
import { clientOf } from "../../coordination/client/client.js";
import { STORE } from "../../coordination/host/store-pushes.js";
import { wholeStore } from "../../coordination/store/store.js";
import type { Endpoint } from "../../node-api/node.js";
import type { AwaitedRuns, EndingFilter } from "./state-manager.js";
import { readHead, runKey } from "./store-layout.js";

const RUNS = runKey("");
/** A page of the history costs about as much as reading this many runs. */
const RUNS_PER_PAGE = 250;
/** While the history keeps costing more than reading all awaited runs, up to this many polls in a row leave it alone. */
const SKIPPED_POLLS_MAX = 8;

interface Found {
  readonly ids: readonly string[];
  readonly revision: number;
}

export class StoreEndingFilter implements EndingFilter {
  readonly #node: Endpoint;
  /** The changes up to this revision have been searched. Null if the next search has to begin at the present. */
  #revision: number | null = null;
  /** How many searches in a row were given up. */
  #misses = 0;
  #pollsToSkip = 0;

  constructor(node: Endpoint) {
    this.#node = node;
  }

  async next(awaited: AwaitedRuns): Promise<readonly string[] | null> {
    if (this.#revision !== null) {
      const found = await this.#search(this.#revision, awaited);
      this.#revision = found?.revision ?? null;
      this.#misses = found === null ? this.#misses + 1 : 0;
      if (found !== null) return found.ids;
      this.#pollsToSkip = Math.min(this.#misses - 1, SKIPPED_POLLS_MAX);
    }
    if (this.#pollsToSkip > 0) this.#pollsToSkip--;
    else this.#revision = (await wholeStore(this.#node).list(RUNS, { limit: 1 })).revision;
    return null;
  }

  /** Returns null if the history after the revision is forgotten, or too long to be worth reading. */
  async #search(revision: number, awaited: AwaitedRuns): Promise<Found | null> {
    const ids: string[] = [];
    let after = revision;
    for (let pages = 0; pages < awaited.size / RUNS_PER_PAGE; pages++) {
      const page = await this.#pageAfter(after);
      if (page === null) return null;
      const ends = page.changes.filter((change) => awaited.has(idOf(change)) && isEnd(change));
      ids.push(...ends.map(idOf));
      if (page.isComplete) return { ids, revision: page.revision };
      after = page.revision;
    }
    return null;
  }

  /** Returns null if the store has forgotten the revision, or never had it, as after a restore. */
  async #pageAfter(after: number): Promise<StoreChanges | null> {
    const request: StoreRequest = { type: "store.changes", prefix: RUNS, after };
    try {
      return await clientOf(this.#node).askWithin<StoreChanges>({}, STORE, request);
    } catch (error) {
      if (propertyOf(error, "reason") === "REVISION_GONE") return null;
      throw error;
    }
  }
}

function idOf({ key }: StoreVersion): string {
  return key.slice(RUNS.length);
}

/** A deletion also erases the values of the run's earlier versions. */
function isEnd(change: StoreVersion): boolean {
  return change.version === 0 || change.value === null || hasEnded(readHead(change).summary);
}
