/**
 * Takes batches of messages from other shards.
 *
 * RV1. A message is stored with its receiver, or as a dead letter, in the commit that stores its sequence number.
 * RV2. The messages of one source are taken in the order of their numbers, and each number only once.
 */
import { InvalidOptionError } from "../../errors.js";
import { textOf } from "../../mishaps.js";
import { isBytes } from "../../realms.js";
import { isStorableName } from "../state/names.js";
import { unavailable } from "./calls.js";
import { validateEvent } from "./checks.js";
import type { Committer } from "./committer.js";
import type { ShardContext } from "./context.js";
import { decodeMessage, encodeMessage } from "./messages.js";
import type { MessageBatch } from "./ports.js";
import type { Residents } from "./residents.js";
import type { Arrival } from "./steps.js";

export class Receiver {
  readonly #context: ShardContext;
  readonly #residents: Residents;
  readonly #committer: Committer;
  /** The last number taken from each source, uncommitted steps included. */
  readonly #counters: Map<string, number>;

  constructor(context: ShardContext, residents: Residents, committer: Committer) {
    this.#context = context;
    this.#residents = residents;
    this.#committer = committer;
    this.#counters = new Map(context.store.counters);
  }

  async receive(batch: MessageBatch): Promise<number> {
    checkBatch(batch);
    const counter = `from:${batch.source}`;
    const last = (): number => this.#counters.get(counter) ?? 0;
    const fresh = batch.messages.filter(({ sequence }) => sequence > last());
    const targets = fresh.map(({ id }) => this.#residents.get(id));
    for (const resident of targets) resident.holds++;
    const arrivals = await Promise.all(fresh.map(({ sequence, data }) => this.#arrivalOf(counter, sequence, data)));
    await this.#residents.whenLoaded(fresh.map(({ id }) => id));
    for (const [place, resident] of targets.entries()) {
      const arrival = arrivals[place] as Arrival;
      if (this.#context.hasEnded || resident.tooNew !== null) break;
      if (arrival.sequence <= last()) continue; // RV2
      this.#counters.set(counter, arrival.sequence);
      resident.replay(arrival); // RV1
    }
    for (const resident of targets) if (--resident.holds === 0) resident.drain();
    const through = last();
    if (await this.#committer.barrier()) return through;
    throw unavailable(this.#context.kind.name, null, "the shard has ended", "unknown");
  }

  async #arrivalOf(counter: string, sequence: number, data: Uint8Array): Promise<Arrival> {
    const arrival = { type: "message", counter, sequence, data: new Uint8Array(data), problem: null } as const;
    const message = decodeMessage(data);
    if (message === null) return { ...arrival, problem: "it cannot be read" };
    if (this.#context.kind.settings.events === undefined) return arrival;
    const event = await validateEvent(this.#context.kind, message.event, this.#context.clock);
    try {
      return typeof event === "string"
        ? { ...arrival, problem: event }
        : { ...arrival, data: encodeMessage({ ...message, event }) };
    } catch (thrown) {
      return { ...arrival, problem: `the output of the schema cannot be stored: ${textOf(thrown)}` };
    }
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
