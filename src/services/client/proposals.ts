/**
 * The proposals of one lease on their way: numbered, and those of one job in one call. So a busy client pays for few calls,
 * and one that proposes a single thing waits for nothing.
 */
import { encodePayload } from "../../protocol/payload.js";
import type { Asked, Outcome, Proposal } from "../host/host-contract.js";

/** Has the host decide them; the client knows the outcomes of all below `knownBelow`. */
export type Send = (proposals: readonly Proposal[], knownBelow: number) => Promise<readonly Outcome[]>;

interface Waiting {
  readonly proposal: Proposal;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: unknown) => void;
}

/** Of one call: with several under way, client, host and log work at the same time. */
const PROPOSALS_MAX = 64;
const PROPOSED_BYTES_MAX = 32_768;

export class Proposals {
  readonly #send: Send;
  /** Numbers of those that are not answered, ascending. */
  readonly #underWay = new Set<number>();
  #latest = 0;
  #unsent: Waiting[] = [];
  #unsentBytes = 0;

  constructor(send: Send) {
    this.#send = send;
  }

  get isEmpty(): boolean {
    return this.#underWay.size === 0;
  }

  /** Rejects with UnsupportedPayloadError, and with whatever sending this one alone does. */
  add({ service, request }: Asked): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      const bytes = encodePayload(request, "request");
      if (this.#unsent.length === PROPOSALS_MAX || this.#unsentBytes + bytes.length > PROPOSED_BYTES_MAX) this.#flush();
      if (this.#unsent.length === 0) void Promise.resolve().then(() => this.#flush());
      this.#underWay.add(++this.#latest);
      this.#unsent.push({ proposal: [this.#latest, service, bytes], resolve, reject });
      this.#unsentBytes += bytes.length;
    });
  }

  #flush(): void {
    const together = this.#unsent;
    this.#unsent = [];
    this.#unsentBytes = 0;
    if (together.length > 0) this.#call(together);
  }

  #call(together: readonly Waiting[]): void {
    const [knownBelow = 0] = this.#underWay;
    const proposals = together.map(({ proposal }) => proposal);
    this.#send(proposals, knownBelow).then(
      (outcomes) => together.forEach((each, place) => this.#ended(each).resolve(outcomes[place] as Outcome)),
      (error: unknown) => this.#failed(together, error),
    );
  }

  /** None fails for another's fault, or because their answers do not fit into one message: each is sent again by itself. */
  #failed(together: readonly Waiting[], error: unknown): void {
    for (const each of together) {
      if (together.length === 1) this.#ended(each).reject(error);
      else this.#call([each]);
    }
  }

  #ended(waiting: Waiting): Waiting {
    this.#underWay.delete(waiting.proposal[0]);
    return waiting;
  }
}
