/** Elections among the nodes of a tree: as `elect` does it on a log, but for whoever has a root that hosts services. */
import type { ElectionCandidate, ElectionLeader, ElectionNotice } from "../../../machines/elections/requests.js";
import { whenAborted } from "../../base/async/abort.js";
import { type WaitOptions, withDeadline } from "../../base/async/deadline.js";
import { EventStream } from "../../base/event-stream.js";
import { drainTimeoutOf } from "../../log/elect.js";
import { codeOf, ignoring } from "../../base/mishaps.js";
import { abortSignal, known } from "../../base/option-checks.js";
import type { Endpoint } from "../../node-api/node.js";
import type { CandidacyListener } from "../../tree/node/owned-children/singletons.js";
import { firstOf } from "../../base/shared-listeners.js";
import type { Clock } from "../../base/time/clock.js";
import type { HostWaitOptions, ServiceClient } from "../client/client.js";
import { perHost, type ServiceOptions } from "../client/per-host.js";
import { type AnswerOf, Candidacy, ELECTIONS, proposeElection } from "./candidacy.js";
import { text } from "../client/request-checks.js";
import type { UsedLease } from "../client/used-lease.js";

export interface NodeElectOptions {
  /**
   * The candidate with the highest priority leads next; among equals, the one that has waited longest. It never
   * replaces a current leader. @default 0
   */
  readonly priority?: number;
  /** Names this candidate to others, and is what a leader may resign to. @default the path of the node */
  readonly id?: string;
  /**
   * Ends the candidacy gracefully. If this node leads, the leadership's signal aborts, and the node keeps leading until the
   * loop body has ended or `drainTimeoutMs` has passed.
   */
  readonly signal?: AbortSignal;
  /** How long the loop body may run after `signal` aborts before another candidate takes over, in milliseconds. @default 10_000 */
  readonly drainTimeoutMs?: number;
}

/** While it lasts, this node leads. */
export interface Leadership {
  /** Larger than those of all former leaders: whatever checks it is safe from them. */
  readonly token: number;
  /** Aborts before another one leads. */
  readonly signal: AbortSignal;
  /**
   * Hands the leadership over at once, to the candidate with the id `to` if there is one. Resolves when the root has recorded
   * it. `timeoutMs` and `signal` end only the wait, not the resignation.
   */
  resign(options?: { readonly to?: string | null } & WaitOptions): Promise<void>;
}

export interface Elections {
  /**
   * Stands for election: yields whenever this node leads, until it ends. Leaving the loop, or asking for the next one, resigns.
   *
   * @throws RequestRefusedError (`reason`: `ALREADY_STANDING`, `TOO_MANY_CANDIDATES`, …), NotHostedError
   */
  elect(name: string, options?: NodeElectOptions): AsyncIterableIterator<Leadership>;
  /** Yields who leads: at once, and at each change; null for nobody. The loop throws NotHostedError. */
  watch(name: string, options?: Pick<NodeElectOptions, "signal">): AsyncIterableIterator<ElectionLeader | null>;
  /** The names of the elections in which somebody stands, oldest first. */
  list(options?: HostWaitOptions): Promise<readonly string[]>;
  /** Who leads and who stands, since when. */
  describe(
    name: string,
    options?: HostWaitOptions,
  ): Promise<{
    readonly leader: ElectionLeader | null;
    readonly candidates: readonly ElectionCandidate[];
  }>;
}

export const electionsOf = perHost((client) => new ElectionsOfNode(client));

/**
 * The elections of the tree that a node is in; its root hosts them, see `hosting`.
 *
 * @example
 * ```ts
 * for await (const { signal } of elections(node).elect("reports")) {
 *   while (!signal.aborted) await new Promise((resolve) => setTimeout(resolve, 1_000));
 * }
 * ```
 */
export function elections(node: Endpoint, options?: ServiceOptions): Elections {
  return electionsOf(node, options);
}

const NEVER = new AbortController().signal;

/** How a replica follows its candidacy for a singleton. */
interface ElectionListener extends Pick<CandidacyListener, "queued" | "won"> {
  /** Delays the candidacy under each lease. */
  readonly beforeStanding?: () => Promise<void>;
}

type Listener = (notice: ElectionNotice) => void;

/** Ends with its node; any other failure is thrown to its reader. */
class Leaders extends EventStream<ElectionLeader | null> {
  #failure: unknown = null;

  fail(error: unknown): void {
    if (codeOf(error) !== "NODE_ENDED") this.#failure = error;
    this.end();
  }

  override async next(): Promise<IteratorResult<ElectionLeader | null, undefined>> {
    const next = await super.next();
    if (next.done === true && this.#failure !== null) throw this.#failure;
    return next;
  }
}

class ElectionsOfNode implements Elections {
  readonly #client: ServiceClient;
  readonly #listeners = new Set<Listener>();
  /** How many watch each election. */
  readonly #watched = new Map<string, number>();

  constructor(client: ServiceClient) {
    this.#client = client;
    client.listen(ELECTIONS, (content) => {
      for (const listener of this.#listeners) listener(content as ElectionNotice);
    });
  }

  async *elect(
    name: string,
    options: NodeElectOptions = {},
    listener?: ElectionListener,
  ): AsyncGenerator<Leadership, undefined> {
    known("options", options, ["priority", "id", "signal", "drainTimeoutMs"]);
    const { priority = 0, id: candidate = this.#client.node.path, signal = NEVER } = options;
    text("name", name);
    text("id", candidate);
    abortSignal("signal", signal);
    const drainTimeoutMs = drainTimeoutOf(options);
    const { clock } = this.#client.node;
    while (!signal.aborted) {
      const opening = this.#client.within({ signal }, () => this.#client.lease());
      const lease = await opening.catch((error: unknown) => (signal.aborted ? null : unlessEnded(error)));
      if (lease === null) return;
      if (listener?.beforeStanding !== undefined) {
        await listener.beforeStanding();
        if (signal.aborted) return;
      }
      const candidacy = new Candidacy({ lease, name, candidate, priority, signal, clock, drainTimeoutMs });
      const forget = this.#listen((notice) => candidacy.notified(notice));
      try {
        const leader = await candidacy.won(() => listener?.queued());
        if (leader !== null && !candidacy.signal.aborted) listener?.won(leader.token, leader.lostLeader);
        if (leader !== null) yield leadershipOf(candidacy, leader, clock);
      } finally {
        forget();
        await candidacy.withdraw(null);
      }
    }
  }

  watch(name: string, { signal = NEVER }: Pick<NodeElectOptions, "signal"> = {}): Leaders {
    text("name", name);
    abortSignal("signal", signal);
    const ended = new AbortController();
    const stream = new Leaders(() => ended.abort());
    const forget = whenAborted(signal, () => stream.end());
    whenAborted(ended.signal, forget);
    void this.#watch(name, stream, ended.signal).catch((error: unknown) => stream.fail(error));
    return stream;
  }

  async list(options: HostWaitOptions = {}): Promise<readonly string[]> {
    return (await this.#client.askWithin<AnswerOf<"election.listed">>(options, ELECTIONS, { type: "election.list" }))
      .names;
  }

  async describe(name: string, wait: HostWaitOptions = {}) {
    const request = { type: "election.describe", name: text("name", name) };
    const { leader, candidates } = await this.#client.askWithin<AnswerOf<"election.described">>(
      wait,
      ELECTIONS,
      request,
    );
    return { leader, candidates };
  }

  async #watch(name: string, stream: Leaders, signal: AbortSignal): Promise<void> {
    let latest: ElectionLeader | null | undefined;
    let isTold = false;
    const push = (leader: ElectionLeader | null): void => {
      if (latest === undefined || latest?.token !== leader?.token) stream.push((latest = leader));
    };
    const forget = this.#listen((notice) => {
      if (notice.type !== "election.changed" || notice.name !== name) return;
      isTold = true;
      push(notice.leader);
    });
    this.#watched.set(name, (this.#watched.get(name) ?? 0) + 1);
    let lease: UsedLease | null = null;
    try {
      while (!signal.aborted) {
        isTold = false;
        lease = await this.#client.lease();
        // What was told meanwhile is newer than the answer.
        await watchUnder(lease, name, signal, (leader) => (isTold ? undefined : push(leader)));
      }
    } finally {
      forget();
      await this.#unwatch(lease, name).catch(ignoring("LEASE_LOST"));
    }
  }

  async #unwatch(lease: UsedLease | null, name: string): Promise<void> {
    const others = (this.#watched.get(name) ?? 1) - 1;
    this.#watched.set(name, others);
    if (others > 0) return;
    this.#watched.delete(name);
    if (lease?.signal.aborted === false) await proposeElection(lease, { type: "election.unwatch", name });
  }

  #listen(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** Until the signal aborts or the lease ends; `found` gets who leads at the beginning. */
async function watchUnder(
  lease: UsedLease,
  name: string,
  signal: AbortSignal,
  found: (leader: ElectionLeader | null) => void,
): Promise<void> {
  const unuse = lease.keep();
  const over = firstOf(signal, lease.signal);
  try {
    found((await proposeElection<"election.watched">(lease, { type: "election.watch", name })).leader);
    await new Promise<void>((resolve) => whenAborted(over.signal, resolve));
  } catch (error) {
    if (codeOf(error) !== "LEASE_LOST") throw error;
  } finally {
    unuse();
    over.forget();
  }
}

function leadershipOf(candidacy: Candidacy, { token }: ElectionLeader, clock: Clock): Leadership {
  return {
    token,
    signal: candidacy.signal,
    resign: async ({ to = null, ...wait } = {}) => {
      const heir = to === null ? null : text("to", to);
      return withDeadline(wait, { clock, what: "the resignation" }, () => candidacy.withdraw(heir));
    },
  };
}

/** Null at the node's end. */
const unlessEnded = ignoring("NODE_ENDED");
