/**
 * Reads the store's indexes for an orchestrator: which runs it owns, which need an owner, and which children have ended.
 * While the store does not change and no timer is due, a survey is one small request, however many runs and
 * orchestrators there are.
 */
import { isSameData } from "../../../machines/state/plain-data.js";
import type { StoreVersion } from "../../../machines/store/requests.js";
import type { Store } from "../../coordination/store/store-api.js";
import type { Clock } from "../../base/time/clock.js";
import { pollAt } from "../../base/time/manual-clock.js";
import { type EndedChild, FREE_MAX, type FreeRun, type Peer, type Survey } from "./state-manager.js";
import {
  duePrefix,
  endedKey,
  executorPrefix,
  INDEXED_FORMATS,
  type Indexed,
  PARKED,
  positionIn,
  PREFIX,
  queuedRunOf,
  readHead,
  runKey,
} from "./store-layout.js";

/** Entries of a first page. Most surveys find that the first timer is not due, and read no further. */
const PEEK = 4;
/** How many due runs a survey reads in search of those whose executor the orchestrator has. */
const SCAN_MAX = 20 * FREE_MAX;

interface Cached {
  readonly survey: Survey;
  readonly peer: Peer;
  /** Of the store before the survey was read. */
  readonly revision: number;
  readonly nextDueMs: number;
}

const indexed = ({ value }: StoreVersion): Indexed => value as Indexed;

export class StoreSurvey {
  readonly #store: Store;
  readonly #clock: Clock;
  #cached: Cached | null = null;
  /** Whether the latest survey has found the store unchanged. */
  #isIdle = false;

  constructor(store: Store, clock: Clock) {
    this.#clock = clock;
    this.#store = store;
  }

  async read(peer: Peer, nowMs: number): Promise<Survey> {
    const unchanged = await this.#cachedIfUnchanged(peer, nowMs);
    if (unchanged !== null) return unchanged;
    const { revision, entries } = await this.#store.list(`${PREFIX}peer/`);
    const listed = entries.map(({ value }) => value as Peer);
    if (!listed.some((each) => isSameData(each, peer)))
      await this.#store.put(`${PREFIX}peer/${peer.id}`, peer, { isLeased: true });
    const cached = this.#cachedFor(peer, nowMs);
    this.#isIdle = cached?.revision === revision;
    if (cached?.revision === revision) return cached.survey;
    const others = listed.filter(({ id }) => id !== peer.id);
    this.#cached = { ...(await this.#read(peer, others, nowMs)), peer, revision };
    pollAt(this.#clock, this.#cached.nextDueMs);
    return this.#cached.survey;
  }

  async peers(): Promise<readonly Peer[]> {
    return (await this.#store.list(`${PREFIX}peer/`)).entries.map(({ value }) => value as Peer);
  }

  #cachedFor(peer: Peer, nowMs: number): Cached | null {
    const cached = this.#cached;
    return cached !== null && nowMs < cached.nextDueMs && isSameData(cached.peer, peer) ? cached : null;
  }

  /** Learns the store's revision without the list of the others. In a busy store, that would only add a request. */
  async #cachedIfUnchanged(peer: Peer, nowMs: number): Promise<Survey | null> {
    const cached = this.#isIdle ? this.#cachedFor(peer, nowMs) : null;
    if (cached === null || cached.survey.peers.length === 1) return null;
    const { revision, entries } = await this.#store.list(`${PREFIX}peer/${peer.id}`, { limit: 1 });
    return revision === cached.revision && isSameData(entries[0]?.value, peer) ? cached.survey : null;
  }

  async #read(peer: Peer, others: readonly Peer[], nowMs: number): Promise<Pick<Cached, "survey" | "nextDueMs">> {
    const elsewhere = new Set(others.flatMap(({ types }) => types).filter((type) => !peer.types.includes(type)));
    const isWanted = ({ nextExecutor = "" }: Indexed): boolean => !elsewhere.has(nextExecutor);
    const [ownedList, ended, revived, ...queues] = await Promise.all([
      this.#store.list(`${PREFIX}owned`), // all formats
      this.#store.list(endedKey(""), { limit: SCAN_MAX }),
      this.#parkedFor(peer.types),
      this.#due(duePrefix(1, 0), undefined, nowMs, isWanted), // ready runs that release 0.1.0 has stored
      ...INDEXED_FORMATS.map((format) =>
        this.#due(duePrefix(format), `${duePrefix(format, PARKED)}\uFFFF`, nowMs, isWanted),
      ),
    ]);
    const owned = ownedList.entries.map(indexed);
    const owners = new Map(owned.map(({ id, owner }) => [id, owner]));
    const due = queues
      .flatMap(({ entries }) => entries.map(queuedRunOf))
      .toSorted((one, other) => one.rankMs - other.rankMs);
    const survey: Survey = {
      peers: [peer, ...others],
      owned: owned.filter(({ owner }) => owner === peer.id),
      free: [...(await this.#orphans(owned, [peer, ...others])), ...revived, ...due.slice(0, FREE_MAX)],
      endedChildren: ended.entries
        .map(({ value, revision }) => ({ ...(value as EndedChild), version: revision }))
        .filter(({ parent }) => (owners.get(parent) ?? peer.id) === peer.id)
        .slice(0, FREE_MAX),
    };
    return { survey, nextDueMs: Math.min(...queues.map(({ nextDueMs }) => nextDueMs)) };
  }

  /** An owner joins before it owns a run, so only a list of peers that was read after the runs proves that it is gone. */
  async #orphans(owned: readonly Indexed[], known: readonly Peer[]): Promise<readonly FreeRun[]> {
    const suspects = owned.filter(({ owner }) => !known.some(({ id }) => id === owner));
    const peers = suspects.length === 0 ? [] : await this.peers();
    return suspects.filter(({ owner }) => !peers.some(({ id }) => id === owner));
  }

  async #due(
    prefix: string,
    from: string | undefined,
    nowMs: number,
    isWanted: (run: Indexed) => boolean,
  ): Promise<{ readonly entries: readonly StoreVersion[]; readonly nextDueMs: number }> {
    const entries: StoreVersion[] = [];
    let nextDueMs = Infinity;
    for (let [after, limit, scanned] = [from, PEEK, 0]; ; limit = Math.min(4 * limit, FREE_MAX)) {
      const page = (await this.#store.list(prefix, { limit, ...(after !== undefined && { after }) })).entries;
      entries.push(...page.filter((entry) => indexed(entry).dueMs <= nowMs && isWanted(indexed(entry))));
      const timers = page.filter((entry) => indexed(entry).dueMs > nowMs);
      nextDueMs = Math.min(nextDueMs, ...timers.map((entry) => indexed(entry).dueMs));
      // A clock that is ahead may have promoted a timer, and due runs follow that one.
      const isAtEnd = page.length < limit || timers.some((entry) => positionIn(entry) > nowMs);
      scanned += page.length;
      const isEnough = entries.length >= FREE_MAX || scanned >= SCAN_MAX;
      if (isAtEnd || isEnough) return { entries, nextDueMs };
      after = page.at(-1)?.key;
    }
  }

  /** The parked runs that wait for one of these executors. */
  async #parkedFor(types: readonly string[]): Promise<readonly FreeRun[]> {
    if (types.length === 0) return [];
    const first = (await this.#store.list(`${PREFIX}executor/`, { limit: PEEK })).entries;
    const listOf = async (prefix: string): Promise<readonly StoreVersion[]> =>
      first.length < PEEK
        ? first.filter(({ key }) => key.startsWith(prefix))
        : (await this.#store.list(prefix, { limit: FREE_MAX })).entries;
    const entries = (await Promise.all(types.map((type) => listOf(executorPrefix(type))))).flat();
    return (await Promise.all(entries.map((entry) => this.#unlessStale(entry)))).flat();
  }

  /** A stored entry is stale if release 0.1.0 has changed the parked run since. */
  async #unlessStale(entry: StoreVersion): Promise<readonly FreeRun[]> {
    const { id, version } = indexed(entry);
    const head = await this.#store.get(runKey(id));
    if (head !== null && readHead(head).summary.version === version) return [indexed(entry)];
    const { key, revision } = entry;
    await this.#store.transaction({ compare: [{ key, revision }], success: [{ type: "delete", key }] });
    return [];
  }
}
