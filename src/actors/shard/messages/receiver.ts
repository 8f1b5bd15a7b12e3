/**
 * Takes batches of messages from other shards.
 *
 * RV1. A message is stored with its receiver, or as a dead letter, in the commit that stores its sequence number.
 * RV2. The messages of one source are taken in the order of their numbers, and each number only once.
 * RV3. A message that is left to a newer host stays with its source, and so do those behind it.
 */
import { InvalidOptionError } from "../../../base/errors.js";
import { isBytes } from "../../../base/realms.js";
import { isStorableName } from "../../../base/actor-names.js";
import { isReply } from "../../../tree/protocol/reply.js";
import { POSTS_SOURCE } from "../../state/posts.js";
import { leftToNewerHost, unavailable } from "../calls.js";
import type { Committer } from "../steps/committer.js";
import type { ShardContext } from "../context.js";
import { checkMessage, isCreation, peekMessage, withoutMarks } from "./messages.js";
import { waitForPosts } from "./post-wait.js";
import type { MessageBatch } from "../ports.js";
import type { Residents } from "../residents/residents.js";
import type { Arrival } from "../steps/steps.js";

/**
 * How long the steps of messages may run before they wait for a commit, in milliseconds. A host that blocks for longer than
 * its lease loses the shard with all uncommitted steps, and the next owner would fare no better.
 */
const STEPS_MS_MAX = 100;

export class Receiver {
  readonly #context: ShardContext;
  readonly #residents: Residents;
  readonly #committer: Committer;
  /** The last number taken from each source, uncommitted steps included. */
  readonly #counters: Map<string, number>;
  /** The time that steps have taken since the last pause. */
  #stepsMs = 0;
  #pausing: Promise<unknown> | null = null;

  constructor(context: ShardContext, residents: Residents, committer: Committer) {
    this.#context = context;
    this.#residents = residents;
    this.#committer = committer;
    this.#counters = new Map(context.store.counters);
  }

  async receive(batch: MessageBatch): Promise<number> {
    checkBatch(batch);
    const { clock } = this.#context;
    const counter = `from:${batch.source}`;
    const last = (): number => this.#counters.get(counter) ?? 0;
    const fresh = this.#beforeNewerEvent(batch.messages.filter(({ sequence }) => sequence > last()));
    const targets = fresh.map(({ id }) => this.#residents.get(id));
    for (const resident of targets) resident.holds++;
    const arrivals = await Promise.all(fresh.map(({ sequence, data }) => this.#arrivalOf(counter, sequence, data)));
    let taken = 0;
    let hasPosts = batch.source === POSTS_SOURCE;
    for (const resident of targets) {
      const arrival = arrivals[taken] as Arrival;
      if (!resident.isLoaded) await this.#residents.whenLoaded([resident.id]);
      if (!hasPosts && resident.mayHavePostedCreation) {
        await waitForPosts(this.#context, resident.id, "message");
        hasPosts = true;
      }
      while (this.#stepsMs >= STEPS_MS_MAX) await this.#pause();
      if (this.#context.hasEnded) break;
      if (arrival.sequence > last()) {
        // The rest stays in the sender's outbox, and comes again after this commit.
        if (taken > 0 && resident.isBusy) break;
        this.#counters.set(counter, arrival.sequence); // RV2
        const startedMs = clock.now();
        resident.replay(arrival); // RV1
        this.#stepsMs += clock.now() - startedMs;
      }
      taken++;
      if (--resident.holds === 0) resident.drain();
    }
    for (const resident of targets.slice(taken)) if (--resident.holds === 0) resident.drain();
    const through = last();
    if (await this.#committer.barrier()) return through;
    throw unavailable(this.#context.kind.name, null, "the shard has ended", "unknown");
  }

  /** RV3. @throws ActorError if the first message is left to a newer host */
  #beforeNewerEvent(messages: MessageBatch["messages"]): MessageBatch["messages"] {
    if (this.#context.newerEvents?.exist !== true) return messages;
    for (const [place, { id, data }] of messages.entries()) {
      const event = isCreation(data) ? undefined : peekMessage(withoutMarks(data))?.event;
      const left = event === undefined || isReply(event) ? null : leftToNewerHost(this.#context, id, event.type);
      if (left === null) continue;
      if (place === 0) throw left;
      return messages.slice(0, place);
    }
    return messages;
  }

  /** Resolves when the steps so far are committed, or the shard has ended. All batches share one pause. */
  #pause(): Promise<unknown> {
    return (this.#pausing ??= this.#committer.barrier().finally(() => {
      this.#stepsMs = 0;
      this.#pausing = null;
    }));
  }

  async #arrivalOf(counter: string, sequence: number, data: Uint8Array): Promise<Arrival> {
    const original = new Uint8Array(withoutMarks(data));
    if (isCreation(data))
      return { type: "message", counter, sequence, original, data: original, problem: null, isCreation: true };
    return { type: "message", counter, sequence, original, ...(await checkMessage(this.#context, original)) };
  }
}

function checkBatch(batch: MessageBatch): void {
  const isWellFormed =
    typeof batch?.source === "string" &&
    /^[\w/-]{1,100}$/.test(batch.source) &&
    Array.isArray(batch.messages) &&
    batch.messages.every(
      (each) => Number.isSafeInteger(each?.sequence) && isStorableName(each.id) && isBytes(each.data),
    );
  if (!isWellFormed) throw new InvalidOptionError("batch", batch, "a batch of messages from another shard");
}
