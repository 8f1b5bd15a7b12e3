/**
 * Chooses the replica that a stopping root resigns to: the newest candidate. In a rolling deploy the root then moves
 * once, instead of from one old replica to the next.
 */
import { deadlineOf } from "../async/deadline.js";
import type { Node } from "../node/node.js";
import { contract, operation } from "../node/options/contract.js";
import { lastToken } from "../protocol/path.js";
import { endSubject } from "../protocol/subjects.js";
import type { HostingReplica } from "../services/host/hosting.js";
import type { Transport } from "../transport/transport.js";
import { REPLICAS, type ResolvedAppOptions } from "./options.js";

const replicaContract = contract("ft-replica", 1, {
  /** How long the replica has been a candidate, in milliseconds; null if it is none. Wall clocks may disagree. */
  candidateForMs: operation<null, number | null>(),
});

/** How long a stopping root waits for the replicas' answers, in milliseconds. It serves meanwhile. */
const ANSWER_MS = 500;

export class Succession implements HostingReplica {
  readonly id: string;
  readonly onRootEnd: HostingReplica["onRootEnd"];
  #successor = "";

  constructor(member: Node, transport: Transport, { name, address, canBeRoot }: ResolvedAppOptions) {
    const isLogPolled = address.kind === "postgres";
    this.onRootEnd = isLogPolled ? (listener) => transport.subscribe(endSubject(transport, name), listener) : null;
    const sinceMs = member.clock.now();
    this.id = lastToken(member.path);
    member.serve(replicaContract, { candidateForMs: () => (canBeRoot ? member.clock.now() - sinceMs : null) });
  }

  successor(): string {
    return this.#successor;
  }

  /** Call it before the root stops. Never rejects: without a successor, the first candidate takes over. */
  async choose(root: Node): Promise<void> {
    using deadline = deadlineOf({ timeoutMs: ANSWER_MS }, { clock: root.clock, what: "the choice of the next root" });
    const { signal } = deadline;
    const pool = `${root.path}.${REPLICAS}`;
    const rows = await root.tree(pool, { depth: 1, signal }).catch(() => []);
    const members = rows.filter(({ path, link, draining }) => path !== pool && link === "alive" && !draining);
    let shortestMs = Infinity;
    const ask = async (path: string): Promise<void> => {
      const forMs = await root.call(path, replicaContract.candidateForMs, null, { signal, urgent: true });
      if (forMs !== null && forMs < shortestMs) [shortestMs, this.#successor] = [forMs, lastToken(path)];
    };
    await Promise.allSettled(members.map(({ path }) => ask(path)));
  }
}
