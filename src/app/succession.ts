/**
 * Chooses the replica that a stopping root resigns to: the newest candidate that has read the log. In a rolling deploy
 * the root then moves once, instead of from one old replica to the next, and the next root can serve at once.
 */
import { deadlineOf } from "../base/async/deadline.js";
import { sleep } from "../base/async/sleep.js";
import { checkLog, type Election } from "../log/elect.js";
import type { Node } from "../tree/node/node.js";
import { contract, operation } from "../tree/node/options/contract.js";
import { lastToken } from "../tree/protocol/path.js";
import { endSubject } from "../tree/protocol/subjects.js";
import type { HostingReplica } from "../root/hosting.js";
import type { Transport } from "../tree/transport/transport.js";
import { REPLICAS, type ResolvedAppOptions } from "./options.js";

const replicaContract = contract("ft-replica", 1, {
  /**
   * How long the replica has been a candidate, in milliseconds, because wall clocks may disagree. Null if it is none, or
   * still reads the log. Release 9c5d8c58 gives the time also while it reads.
   */
  candidateForMs: operation<null, number | null>(),
  /** The same, but a candidate answers when it has read the log. Release 9c5d8c58 rejects it. */
  caughtUpCandidateForMs: operation<null, number | null>(),
});

/** How long a stopping root waits for the replicas' answers, in milliseconds. It serves meanwhile. */
const ANSWER_MS = 500;
/** How long it waits for a replica that has answered, but still reads the log, in milliseconds. */
const CATCH_UP_MS = 3_000;
/** How often that replica checks whether it has caught up, in milliseconds. */
const TICK_MS = 25;

export class Succession implements HostingReplica {
  readonly id: string;
  readonly onRootEnd: HostingReplica["onRootEnd"];
  #election: Election | null = null;
  #successor = "";

  constructor(member: Node, transport: Transport, { name, address, canBeRoot }: ResolvedAppOptions) {
    const isLogPolled = address.kind === "postgres";
    this.onRootEnd = isLogPolled ? (listener) => transport.subscribe(endSubject(transport, name), listener) : null;
    const { clock } = member;
    const sinceMs = clock.now();
    const candidateForMs = (): number | null => (this.#isCaughtUp ? clock.now() - sinceMs : null);
    this.id = lastToken(member.path);
    member.serve(replicaContract, {
      candidateForMs: () => {
        if (isLogPolled && this.#election !== null) checkLog(this.#election); // a handover is near
        return candidateForMs();
      },
      caughtUpCandidateForMs: async (_, { signal }) => {
        if (!canBeRoot) return null;
        while (!this.#isCaughtUp && !signal.aborted) await sleep(clock, TICK_MS, signal);
        return candidateForMs();
      },
    });
  }

  /** A candidate knows the leader only when it has read the log. */
  get #isCaughtUp(): boolean {
    return this.#election !== null && this.#election.leader !== null;
  }

  setElection(election: Election): void {
    this.#election = election;
  }

  successor(): string {
    return this.#successor;
  }

  /** Call it before the root stops. Never rejects: without a successor, the first candidate takes over. */
  async choose(root: Node): Promise<void> {
    const wait = { clock: root.clock, what: "the choice of the next root" };
    using answers = deadlineOf({ timeoutMs: ANSWER_MS }, wait);
    using catchingUp = deadlineOf({ timeoutMs: CATCH_UP_MS }, wait);
    const pool = `${root.path}.${REPLICAS}`;
    const rows = await root.tree(pool, { depth: 1, signal: answers.signal }).catch(() => []);
    const members = rows.filter(({ path, link, draining }) => path !== pool && link === "alive" && !draining);
    const { candidateForMs, caughtUpCandidateForMs } = replicaContract;
    let shortestMs = Infinity;
    const ask = async (path: string): Promise<void> => {
      const forMs =
        (await root.call(path, candidateForMs, null, { signal: answers.signal, urgent: true })) ??
        (await root.call(path, caughtUpCandidateForMs, null, { signal: catchingUp.signal, urgent: true }));
      if (forMs === null || forMs >= shortestMs) return;
      shortestMs = forMs;
      this.#successor = lastToken(path);
    };
    await Promise.allSettled(members.map(({ path }) => ask(path)));
  }
}
