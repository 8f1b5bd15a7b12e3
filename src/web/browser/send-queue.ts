/**
 * The events that wait for one actor.
 *
 * BC1. One event is in flight at a time, and all its attempts have the same key. So events apply once and in order.
 */
import { encode, revive } from "./codec.js";
import { failure, isTransient, toFailure } from "./error.js";
import { backoffMs, type Endpoint, pause, post } from "./http.js";
import type { SendRequest, WireView } from "./wire.js";

/** Fresh credentials may help after a 401, and a failure of the server's own code may pass. */
const DOUBTFUL_ATTEMPTS_MAX = 3;

export class SendQueue {
  readonly #endpoint: Endpoint;
  #size = 0;
  #last: Promise<unknown> = Promise.resolve();

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /**
   * Sends an event once `turn` has resolved, unless `closed` aborts. Resolves after the commit, with the view if the
   * gateway has sent one.
   *
   * @throws ActorClientError
   */
  async add(
    request: Omit<SendRequest, "key">,
    closed: AbortSignal,
    turn?: Promise<void>,
  ): Promise<WireView | undefined> {
    const { queueMax = 1_000, deliveryTimeoutMs = 300_000 } = this.#endpoint;
    if (this.#size >= queueMax) throw failure("QUEUE_FULL", "queueMax events wait for this actor");
    const body = bodyOf(request);
    const untilMs = Date.now() + deliveryTimeoutMs;
    const answer = Promise.all([this.#last, turn]).then(() => this.#deliver(body, untilMs, closed)); // BC1
    this.#size++;
    this.#last = answer.catch(() => {}).then(() => this.#size--);
    return await answer;
  }

  async #deliver(body: string, untilMs: number, closed: AbortSignal): Promise<WireView | undefined> {
    let outcome: "notStarted" | "unknown" = "notStarted";
    let doubtful = 0;
    for (let failures = 0; !closed.aborted && Date.now() < untilMs; failures++) {
      try {
        const answer = await post(this.#endpoint, "send", body, closed, (response) => response.json());
        return (revive(answer) as { readonly view?: WireView }).view;
      } catch (thrown) {
        const error = toFailure(thrown);
        if (["NETWORK", "UNAVAILABLE", "INTERNAL"].includes(error.code)) outcome = "unknown";
        const isDoubtful = error.code === "UNAUTHENTICATED" || error.code === "INTERNAL";
        const isRepeated = isDoubtful ? ++doubtful < DOUBTFUL_ATTEMPTS_MAX : isTransient(error);
        if (!isRepeated) throw Object.assign(error, { outcome });
      }
      await pause(Math.min(backoffMs(failures), untilMs - Date.now()), closed);
    }
    const error = closed.aborted
      ? failure("CLOSED", "the client has been closed or reset")
      : failure("TIMED_OUT", "no answer within deliveryTimeoutMs");
    throw Object.assign(error, { outcome });
  }
}

function bodyOf(request: Omit<SendRequest, "key">): string {
  // Pages that are served over plain HTTP have no crypto.randomUUID.
  const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
  try {
    return encode({ ...request, key });
  } catch {
    throw failure("ACTOR_INVALID_EVENT", "the event cannot be encoded");
  }
}
