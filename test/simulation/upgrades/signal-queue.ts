/** The queue in which PostgreSQL keeps the signals of committed transactions, in memory and beside the store's runs. */
import type { SqlSession } from "../../../src/base/postgres/session.js";
import {
  type Commit,
  type CommitOutcome,
  SIGNAL_TAKEN,
  type SignalQueue,
  type StateManager,
  type StoredSignal,
  type UserWrite,
} from "../../../src/workflows/state/state-manager.js";

interface Removal {
  readonly key: string;
  readonly isRequired: boolean;
}

export class QueuedSignals {
  readonly #committed = new Map<string, StoredSignal>();
  readonly #uncommitted = new Map<SqlSession, StoredSignal>();
  readonly #removals = new Map<UserWrite, Removal>();
  #count = 0;

  /** Returns a transaction for one signal. */
  begin(): SqlSession {
    return { query: () => Promise.reject(new Error("a simulated transaction runs no SQL")) };
  }

  commit(transaction: SqlSession): void {
    const signal = this.#uncommitted.get(transaction);
    if (signal !== undefined) this.#committed.set(signal.key, signal);
  }

  /** Gives one replica's state this queue. */
  attachTo(state: StateManager): StateManager {
    const [commit, survey] = [state.commit.bind(state), state.survey.bind(state)];
    const additions: Pick<StateManager, "signals" | "survey" | "commit"> = {
      signals: this.#queueOf(state),
      survey: async (peer, nowMs) => ({ ...(await survey(peer, nowMs)), hasSignals: this.#committed.size > 0 }),
      commit: (change) => this.#commit(change, commit),
    };
    return Object.assign(state, additions);
  }

  /** The signals leave the queue before the commit, as if their rows were locked, and return if it fails. */
  async #commit(change: Commit, commit: StateManager["commit"]): Promise<CommitOutcome> {
    const removals = change.writes.flatMap((write) => this.#removals.get(write) ?? []);
    if (removals.some(({ key, isRequired }) => isRequired && !this.#committed.has(key)))
      return { type: "refused", error: Object.assign(new Error("the signal is gone"), { code: SIGNAL_TAKEN }) };
    const taken = removals.flatMap(({ key }) => this.#committed.get(key) ?? []);
    for (const { key } of taken) this.#committed.delete(key);
    let outcome: CommitOutcome | undefined;
    try {
      outcome = await commit({ ...change, writes: change.writes.filter((write) => !this.#removals.has(write)) });
      return outcome;
    } finally {
      if (outcome?.type !== "committed") for (const signal of taken) this.#committed.set(signal.key, signal);
    }
  }

  #queueOf(state: StateManager): SignalQueue {
    return {
      inTransaction: async (transaction) => ({
        load: (id) => state.load(id),
        add: async (signal) => void this.#uncommitted.set(transaction, { ...signal, key: String(++this.#count) }),
      }),
      next: async (exceptRuns) => [...this.#committed.values()].filter(({ id }) => !exceptRuns.includes(id)),
      ofRun: async (run) => [...this.#committed.values()].filter(({ id }) => id === run),
      removal: (key) => this.#writeFor({ key, isRequired: true }),
      removalIfQueued: (key) => this.#writeFor({ key, isRequired: false }),
      remove: async (key) => this.#committed.delete(key),
    };
  }

  #writeFor(removal: Removal): UserWrite {
    const write: UserWrite = { type: "delete", key: `signal/${removal.key}` };
    this.#removals.set(write, removal);
    return write;
  }
}
