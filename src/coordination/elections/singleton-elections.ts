/**
 * The elections in which replicas decide where each of their singleton children runs.
 *
 * A replica that drains keeps a singleton that it runs. For any other term, it stands again as the last choice.
 */
import { whenAborted } from "../../base/async/abort.js";
import { sleep } from "../../base/async/sleep.js";
import type { ReplicaLife } from "../../node-api/replica-life.js";
import type { Endpoint } from "../../node-api/node.js";
import type { CandidacyListener, SingletonElections } from "../../tree/node/owned-children/singletons.js";
import { electionsOf, type Leadership } from "./elections.js";

/** An election's name is this prefix and the child's id. */
const SINGLETON_PREFIX = "ft.singleton.";
/** Below the priority of every replica that does not drain. */
const LAST_CHOICE = Number.MIN_SAFE_INTEGER;
/** After an outage the first candidate wins, so a replica that drains stands this much later, in milliseconds. */
const LAST_CHOICE_DELAY_MS = 2_000;

export function singletonElections(replica: Endpoint, life: ReplicaLife): SingletonElections {
  // The newest replica follows, so a rolling deploy does not hand a singleton from one old replica to the next.
  const priority = replica.clock.wallNow();

  async function standUntilDraining(name: string, listener: CandidacyListener, signal: AbortSignal): Promise<void> {
    const withdrawal = new AbortController();
    let isLeading = false;
    const withdrawIfDraining = (): void => {
      if (life.isLeaving && !isLeading) withdrawal.abort();
    };
    const won: CandidacyListener["won"] = (token, lostLeader) => {
      isLeading = true;
      listener.won(token, lostLeader);
    };
    const forgetSignal = whenAborted(signal, () => withdrawal.abort());
    const forgetPhase = life.onPhase(withdrawIfDraining);
    try {
      const options = { priority, signal: withdrawal.signal };
      for await (const term of electionsOf(replica).elect(name, options, { ...listener, won })) {
        await endOf(term);
        if (!withdrawal.signal.aborted) listener.lost();
        isLeading = false;
        withdrawIfDraining();
      }
    } finally {
      forgetSignal();
      forgetPhase();
    }
  }

  async function standAsLastChoice(name: string, listener: CandidacyListener, signal: AbortSignal): Promise<void> {
    const beforeStanding = (): Promise<void> => sleep(replica.clock, LAST_CHOICE_DELAY_MS, signal);
    const options = { priority: LAST_CHOICE, signal };
    for await (const term of electionsOf(replica).elect(name, options, { ...listener, beforeStanding })) {
      await endOf(term);
      if (!signal.aborted) listener.lost();
    }
  }

  return {
    async stand(id, listener, signal) {
      if (!life.isLeaving) await standUntilDraining(SINGLETON_PREFIX + id, listener, signal);
      if (life.phase === "draining") await standAsLastChoice(SINGLETON_PREFIX + id, listener, signal);
    },
    async leaderOf(id, signal) {
      const { leader } = await electionsOf(replica).describe(SINGLETON_PREFIX + id, { signal });
      return leader?.caller ?? null;
    },
  };
}

function endOf({ signal }: Leadership): Promise<void> {
  return new Promise((resolve) => void whenAborted(signal, resolve));
}
