/** One candidacy among nodes, under one lease: from its question until it has withdrawn. */
import type {
  ElectionAnswer,
  ElectionLeader,
  ElectionNotice,
  ElectionRequest,
} from "../../../machines/elections/requests.js";
import { whenAborted } from "../../base/async/abort.js";
import { guardedController } from "../../base/guarded-signal.js";
import { codeOf } from "../../base/mishaps.js";
import type { Clock } from "../../base/time/clock.js";
import { answerOf } from "../client/answers.js";
import type { UsedLease } from "../client/used-lease.js";

export const ELECTIONS = "elections";

export type AnswerOf<Type extends ElectionAnswer["type"]> = Extract<ElectionAnswer, { readonly type: Type }>;

export async function proposeElection<Type extends ElectionAnswer["type"]>(
  lease: UsedLease,
  request: ElectionRequest,
): Promise<AnswerOf<Type>> {
  return answerOf(await lease.propose({ service: ELECTIONS, request })) as AnswerOf<Type>;
}

export interface CandidacyOptions {
  readonly lease: UsedLease;
  readonly name: string;
  readonly candidate: string;
  readonly priority: number;
  /** Ends it. */
  readonly signal: AbortSignal;
  readonly clock: Clock;
  /** How long after `signal` aborts the candidacy withdraws by itself, in milliseconds. */
  readonly drainTimeoutMs: number;
}

/** A leader, with the `lostLeader` of the notice that announced it. */
type Winner = ElectionLeader & { readonly lostLeader?: string | undefined };

export class Candidacy {
  readonly #options: CandidacyOptions;
  readonly #over = guardedController("a leader");
  readonly #forget: readonly (() => void)[];
  readonly #unuse: () => void;
  /** Null if it is over before that. */
  readonly #outcome: Promise<Winner | null>;
  /** The token of who led when it began to stand: a notice with a smaller one is a late one, to an earlier candidacy. */
  #tokenMin = Infinity;
  /** Of the latest notice, which may come before the answer. */
  #noticed: Winner | null = null;
  #isRefused = false;
  #withdrawal: Promise<void> | null = null;
  #drainTimer: object | null = null;
  #settle!: (leader: Winner | null) => void;

  constructor(options: CandidacyOptions) {
    const { lease, signal } = options;
    this.#options = options;
    this.#unuse = lease.use();
    this.#outcome = new Promise((resolve) => (this.#settle = resolve));
    this.#forget = [
      whenAborted(lease.signal, () => this.#end(lease.signal.reason)),
      whenAborted(signal, () => this.#drain(signal.reason)),
    ];
  }

  /** Aborts when it does not lead any more, or is to end. */
  get signal(): AbortSignal {
    return this.#over.signal;
  }

  /** Waits until it leads; null if it is over before that. */
  async won(queued?: () => void): Promise<Winner | null> {
    const { lease, name, candidate, priority } = this.#options;
    try {
      const stand = { type: "election.stand", name, candidate, priority } as const;
      const { leader } = await proposeElection<"election.standing">(lease, stand);
      this.#tokenMin = leader.token;
      this.#see(leader);
      if (this.#noticed !== null) this.#see(this.#noticed);
      if (!this.#isOurs(leader) && !this.signal.aborted) queued?.();
      return await this.#outcome;
    } catch (error) {
      // The one that stands by this name is another one.
      this.#isRefused = codeOf(error) === "REQUEST_REFUSED";
      if (codeOf(error) !== "LEASE_LOST") throw error;
      return null;
    }
  }

  notified(notice: ElectionNotice): void {
    if (notice.type !== "election.won" || notice.name !== this.#options.name) return;
    this.#see({ ...notice.leader, lostLeader: notice.lostLeader });
  }

  /** Only once: a later candidacy may have the same name. */
  withdraw(heir: string | null): Promise<void> {
    return (this.#withdrawal ??= this.#withdraw(heir));
  }

  /** Nothing is left to withdraw from if the lease has ended. */
  async #withdraw(heir: string | null): Promise<void> {
    const { lease, name, candidate } = this.#options;
    this.#end(undefined);
    for (const forget of this.#forget) forget();
    if (this.#drainTimer !== null) this.#options.clock.clearTimeout(this.#drainTimer);
    try {
      const request: ElectionRequest = { type: "election.withdraw", name, candidate, heir };
      if (!this.#isRefused) answerOf(await lease.proposeInOrder({ service: ELECTIONS, request }));
    } catch (error) {
      if (codeOf(error) !== "LEASE_LOST") throw error;
    }
    this.#unuse();
  }

  #isOurs(leader: ElectionLeader): boolean {
    const { lease, candidate } = this.#options;
    return leader.lease === lease.name && leader.candidate === candidate;
  }

  #see(leader: Winner): void {
    if (!this.#isOurs(leader)) return;
    if (leader.token >= this.#tokenMin) this.#settle(leader);
    else this.#noticed = leader;
  }

  /** Asks the loop body to end. The loop withdraws once it has, and receives any error of the withdrawal. */
  #drain(reason: unknown): void {
    const { clock, drainTimeoutMs } = this.#options;
    this.#drainTimer = clock.setTimeout(() => void this.withdraw(null).catch(() => {}), drainTimeoutMs);
    this.#end(reason);
  }

  #end(reason: unknown): void {
    this.#over.abort(reason);
    this.#settle(null);
  }
}
