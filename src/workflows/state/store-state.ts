/** Runs in the store of the tree: nothing to install, and as durable as the root's log. */
import type { StoreOperation, StoreVersion } from "../../../machines/store/requests.js";
import type { WorkflowName } from "../../../machines/workflows/definition.js";
import { UNDO_PREFIX, undoMarkOf } from "../../../machines/workflows/given-up.js";
import { type RunChange, type RunSummary, snapshotOf } from "../../../machines/workflows/records.js";
import { InvalidOptionError, StateManagerError } from "../../base/errors.js";
import { codeOf, propertyOf } from "../../base/mishaps.js";
import type { Endpoint } from "../../node-api/node.js";
import { GroupCommit } from "../../base/async/group-commit.js";
import { storeOperation } from "../../coordination/client/request-checks.js";
import type { Store } from "../../coordination/store/store-api.js";
import { checkUserKey } from "../../coordination/store/reserved-keys.js";
import { wholeStore } from "../../coordination/store/store.js";
import type { Clock } from "../../base/time/clock.js";
import { pollAt } from "../../base/time/manual-clock.js";
import {
  childPrefix,
  type Commit,
  type CommitOutcome,
  type DefinedWorkflow,
  type EndedChild,
  type EndingFilter,
  HELD_PAGE_MAX,
  type HeldPage,
  type HeldRun,
  type Peer,
  type RunQuery,
  type StateManager,
  type StoredRun,
  type Survey,
  type UserWrite,
} from "./state-manager.js";
import { StoreDefinitions } from "./store-definitions.js";
import { StoreEndingFilter } from "./store-ending-filter.js";
import {
  endedKey,
  type Head,
  heldKey,
  indexKeys,
  pagesPrefix,
  planCommit,
  type Planned,
  planRequeue,
  PREFIX,
  readChanges,
  readHead,
  reportEnd,
  runKey,
  turnKey,
  undoKey,
} from "./store-layout.js";
import { StoreLongQueue } from "./store-long-queue.js";
import { StoreSpace } from "./store-space.js";
import { StoreSurvey } from "./store-survey.js";
import { StoreTombstones, tombstoneOf } from "./store-tombstones.js";

export const STORE_RETENTION = { endedMax: 1_000 };

/** Of one transaction: well within what a store takes by default. */
const OPERATIONS_MAX = 100;
const BYTES_MAX = 200_000;

/** Errors after which certainly nothing was written. */
const REFUSALS: ReadonlySet<string> = new Set([
  "REQUEST_REFUSED",
  "UNSUPPORTED_PAYLOAD",
  "PAYLOAD_TOO_LARGE",
  "INVALID_OPTION",
  "NOT_HOSTED",
  "HANDLER_FAILED",
  "TOO_LARGE_FOR_HOP",
]);

/** The sweep reads every run, so it is rarer when there are many. */
const SWEEP_MS = 60_000;
const SWEEP_MS_PER_RUN = 20;

const states = new WeakMap<Endpoint, StoreState>();

/** The state that `workflows(node)` has by default: keys below `ft/workflows/` in the store that the root hosts. */
export function storeState(node: Endpoint): StateManager {
  let state = states.get(node);
  if (state === undefined) states.set(node, (state = new StoreState(node)));
  return state;
}

export class StoreState implements StateManager {
  readonly retention = STORE_RETENTION;
  readonly longQueue: StoreLongQueue;
  readonly space: StoreSpace;
  readonly tombstones: StoreTombstones;
  readonly #node: Endpoint;
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #definitions: StoreDefinitions;
  readonly #survey: StoreSurvey;
  readonly #unique: () => string;
  #sweepAtMs: number;
  readonly #group = new GroupCommit<Planned, CommitOutcome>({
    lanes: 16,
    shareOf: ({ operations, bytes }) => Math.max(operations.length / OPERATIONS_MAX, bytes / BYTES_MAX),
    write: (all) => this.#write(all),
  });

  constructor(node: Endpoint) {
    let count = 0;
    this.#node = node;
    this.#store = wholeStore(node);
    this.#clock = node.clock;
    this.#sweepAtMs = node.clock.now() + SWEEP_MS;
    this.#definitions = new StoreDefinitions(this.#store);
    this.longQueue = new StoreLongQueue(this.#store);
    this.#survey = new StoreSurvey(this.#store, node.clock);
    this.#unique = () => `${node.boot}.${++count}`;
    this.space = new StoreSpace(this.#store, node.clock, this.#unique);
    this.tombstones = new StoreTombstones(this.#store, node.clock);
  }

  checkWrite(write: UserWrite): void {
    const [type, key] = [propertyOf(write, "type"), String(propertyOf(write, "key"))];
    if (type !== "put" && type !== "delete")
      throw new InvalidOptionError("write", write, "a put or a delete: the state is in the tree's store");
    if (key.startsWith(PREFIX)) throw new InvalidOptionError("write.key", key, `outside of ${PREFIX}`);
    checkUserKey(key, type);
    storeOperation("write", write as StoreOperation);
  }

  commit(commit: Commit): Promise<CommitOutcome> {
    const planned = planCommit(commit, this.#unique);
    return planned.parts.length === 0 ? this.#group.add(planned) : this.#commitLarge(planned);
  }

  async load(id: string): Promise<StoredRun | null> {
    const read = await this.#read(id);
    return read && { ...snapshotOf(read.changes), summary: read.head.summary, cursor: read.head };
  }

  async changes(id: string, { from, to }: { from: number; to: number }): Promise<readonly RunChange[]> {
    return (await this.#read(id))?.changes.slice(from - 1, to) ?? [];
  }

  async reserve(id: string, { from, to }: { from: string | null; to: string | null }): Promise<string | null> {
    const key = turnKey(id);
    for (;;) {
      const present = await this.#store.get(key);
      if (present !== null && present.value !== from) return present.value as string;
      const operation: StoreOperation = to === null ? { type: "delete", key } : { type: "put", key, value: to };
      const compare = [{ key, revision: present?.revision ?? 0 }];
      if ((await this.#store.transaction({ compare, success: [operation] })).succeeded) return to;
    }
  }

  async list(query: RunQuery): Promise<readonly RunSummary[]> {
    const { offset = 0, limit = 100, step, orderBy = "createdMs" } = query;
    const all = (await this.#heads(query))
      .map((entry) => readHead(entry).summary)
      .filter((each) => matches(each, query));
    const found: RunSummary[] = [];
    for (const summary of all.toSorted(
      (one, other) => (other[orderBy] ?? Infinity) - (one[orderBy] ?? Infinity) || (one.id < other.id ? 1 : -1),
    )) {
      if (found.length === offset + limit) break;
      if (step === undefined || hasStep(await this.load(summary.id), step)) found.push(summary);
    }
    return found.slice(offset);
  }

  endingFilter(): EndingFilter {
    return new StoreEndingFilter(this.#node);
  }

  async held(holders: readonly string[], after: string): Promise<HeldPage> {
    const range = { limit: HELD_PAGE_MAX, ...(after !== "" && { after }) };
    const { entries } = await this.#store.list(heldKey(""), range);
    const runs = entries.map(({ value }) => value as HeldRun).filter(({ holder }) => holders.includes(holder));
    return { runs, next: entries[HELD_PAGE_MAX - 1]?.key ?? null };
  }

  async delete(id: string, version: number, { holdsId } = { holdsId: false }): Promise<boolean> {
    const head = await this.#head(id);
    if (head?.summary.version !== version) return false;
    const entries = await this.#parts(head);
    const keys = [runKey(id), turnKey(id), endedKey(id), indexKeys(head), entries.map(({ key }) => key)].flat();
    // If release 0.1.0 has ended the undo, the key is still stored.
    if (head.summary.actor !== undefined) keys.push(undoKey(undoMarkOf(head.summary), id));
    const compare = [{ key: runKey(id), revision: head.revision }];
    const tombstone = holdsId ? tombstoneOf(head, this.#clock.wallNow()) : null;
    const success: StoreOperation[] = tombstone === null ? [] : [tombstone]; // WTS1
    success.unshift(...keys.splice(0, OPERATIONS_MAX - success.length).map(toDelete));
    const { succeeded } = await this.#store.transaction({ compare, success });
    if (succeeded) await this.#deleteKeys(keys);
    return succeeded;
  }

  define(definition: DefinedWorkflow, format = 1): Promise<boolean> {
    return this.#definitions.define(definition, format);
  }

  definitions(name: string, which: number | "latest" | "all"): Promise<readonly DefinedWorkflow[]> {
    return this.#definitions.definitions(name, which);
  }

  deployed(name: string): Promise<DefinedWorkflow | undefined> {
    return this.#definitions.deployed(name, this.peers());
  }

  markDeployed(workflow: Required<WorkflowName>): Promise<void> {
    return this.#definitions.markDeployed(workflow);
  }

  survey(peer: Peer, nowMs: number): Promise<Survey> {
    if (peer.hasRoom && this.#clock.now() >= this.#sweepAtMs) void this.#sweep();
    return this.#survey.read(peer, nowMs);
  }

  async acknowledge(children: readonly EndedChild[]): Promise<void> {
    const remove = ({ id, version: revision }: EndedChild) =>
      this.#store.transaction({ compare: [{ key: endedKey(id), revision }], success: [toDelete(endedKey(id))] });
    await Promise.all(children.map(remove));
  }

  peers(): Promise<readonly Peer[]> {
    return this.#survey.peers();
  }

  async leave(peer: string): Promise<void> {
    await this.#store.delete(`${PREFIX}peer/${peer}`);
  }

  /**
   * Reports the children of parked parents that release 0.1.0 has stored as ended, without a key under `ended/`.
   * Also requeues ready runs whose place in the queue lies in the future.
   */
  async #sweep(): Promise<void> {
    this.#sweepAtMs = Infinity;
    try {
      const heads = (await this.#heads({})).map(readHead);
      const parked = new Set(heads.filter(({ summary }) => summary.isParked).map(({ summary }) => summary.id));
      for (const { summary, isMarked } of heads)
        if (!isMarked && summary.endedMs !== null && parked.has(summary.parent ?? ""))
          await this.#store.transaction({ success: [reportEnd(summary)] });
      const nowMs = Math.floor(this.#clock.wallNow());
      for (const requeue of heads.flatMap((head) => planRequeue(head, nowMs) ?? []))
        await this.#store.transaction(requeue);
      this.#sweepAtMs = this.#clock.now() + Math.max(SWEEP_MS, heads.length * SWEEP_MS_PER_RUN);
    } catch {
      // The survey reports an outage.
      this.#sweepAtMs = this.#clock.now() + SWEEP_MS;
    }
  }

  /** All or none: if it is none, each is tried alone. */
  async #write(all: readonly Planned[]): Promise<readonly CommitOutcome[]> {
    let outcome: CommitOutcome = { type: "conflict" };
    try {
      const transaction = {
        compare: all.flatMap(({ compare, admission }) => [...compare, ...admission]),
        success: all.flatMap(({ operations }) => operations),
      };
      const { succeeded, revision } = await this.#store.transaction(transaction);
      pollAt(this.#clock);
      if (succeeded) return all.map(({ head }) => ({ type: "committed", cursor: { ...head, revision } }));
    } catch (error) {
      outcome = toRefusal(error);
    }
    if (all.length > 1) return (await Promise.all(all.map((each) => this.#write([each])))).flat();
    return [outcome.type === "conflict" ? await this.#conflictOf(all[0] as Planned) : outcome];
  }

  async #conflictOf({ head: { holdsId, summary } }: Planned): Promise<CommitOutcome> {
    const heldBy = holdsId && summary.version === 1 ? await this.tombstones.holderOf(summary.id) : null;
    return heldBy === null ? { type: "conflict" } : { type: "conflict", heldBy };
  }

  async #commitLarge(planned: Planned): Promise<CommitOutcome> {
    const write = async (): Promise<CommitOutcome> => {
      for (const part of planned.parts) await this.#store.transaction({ compare: planned.admission, success: [part] });
      return this.#group.add(planned);
    };
    const outcome = await write().catch(toRefusal);
    if (outcome.type !== "committed") await this.#deleteKeys(planned.parts.map(({ key }) => key));
    return outcome;
  }

  async #deleteKeys(keys: string[]): Promise<void> {
    while (keys.length > 0) await this.#store.transaction({ success: keys.splice(0, OPERATIONS_MAX).map(toDelete) });
  }

  async #head(id: string): Promise<Head | null> {
    const entry = await this.#store.get(runKey(id));
    return entry && readHead(entry);
  }

  async #heads({ ids, parent, waitsFor }: RunQuery): Promise<readonly StoreVersion[]> {
    if (waitsFor?.startsWith(UNDO_PREFIX) === true) {
      const marked = await this.#store.list(undoKey(waitsFor, ""));
      return await this.#heads({ ids: marked.entries.map(({ value }) => value as string) });
    }
    if (ids === undefined)
      return (await this.#store.list(runKey(typeof parent === "string" ? childPrefix(parent) : ""))).entries;
    const entries = await Promise.all([...new Set(ids)].map((id) => this.#store.get(runKey(id))));
    return entries.filter((entry) => entry !== null);
  }

  async #parts({ page, summary }: Head): Promise<readonly StoreVersion[]> {
    return page === "" ? [] : (await this.#store.list(pagesPrefix(summary.id))).entries;
  }

  async #read(id: string): Promise<{ readonly head: Head; readonly changes: readonly RunChange[] } | null> {
    const head = await this.#head(id);
    if (head === null) return null;
    const changes = readChanges(head, await this.#parts(head));
    if (changes !== null) return { head, changes };
    if ((await this.#head(id))?.revision !== head.revision) return this.#read(id);
    throw new StateManagerError(
      `a page of run ${id} is missing in the store`,
      `leave the keys below ${PREFIX} alone, and restore them`,
    );
  }
}

function toDelete(key: string): StoreOperation {
  return { type: "delete", key };
}

function toRefusal(error: unknown): CommitOutcome {
  if (!REFUSALS.has(codeOf(error))) throw error;
  return { type: "refused", error };
}

function matches(run: RunSummary, query: RunQuery): boolean {
  const { status = run.status, name = run.name, parent = run.parent, tag, waitsFor, endedBeforeMs } = query;
  return (
    [status].flat().includes(run.status) &&
    name === run.name &&
    parent === run.parent &&
    (tag === undefined || run.tags.includes(tag)) &&
    (waitsFor === undefined || run.waitsFor.includes(waitsFor)) &&
    // The summary shows an unrunnable step, which spares loading every run.
    (query.step?.status !== "unrunnable" || run.waitsFor.some((each) => each.startsWith("executor:"))) &&
    run.createdMs >= (query.createdSinceMs ?? 0) &&
    run.createdMs < (query.createdBeforeMs ?? Infinity) &&
    (endedBeforeMs === undefined || (run.endedMs ?? Infinity) < endedBeforeMs)
  );
}

function hasStep(run: StoredRun | null, wanted: NonNullable<RunQuery["step"]>): boolean {
  return (run?.steps ?? []).some(
    ({ id, status }) => status !== "pending" && id === (wanted.id ?? id) && status === (wanted.status ?? status),
  );
}
