/** One shard on one host, from the start of its claim until the claim is released. */
import { unlessAborted } from "../../../base/async/abort.js";
import { textOf } from "../../../base/mishaps.js";
import type { Clock } from "../../../base/time/clock.js";
import type { ShardEnd } from "../../shard/ports.js";
import type { Shard } from "../../shard/shard.js";
import type { KindStore, ShardStore } from "../../state/state.js";
import { ShardWatches } from "../watches/shard-watches.js";
import type { Leftovers } from "./leftovers.js";

export interface ShardSlotPort {
  readonly store: KindStore;
  readonly clock: Clock;
  start(claim: ShardStore): Shard;
  /** Whether the shard stays open for its running promises before it closes. */
  letsPromisesFinish(): boolean;
  /** Called when the shard begins to close. */
  leftovers(): Leftovers;
  /** The claim has been granted. */
  opened(claim: ShardStore): void;
  /** The claim has been given up. For one that was granted too late to be used, that may be after the slot's end. */
  released(token: number): void;
}

export interface OpenShard {
  readonly shard: Shard;
  readonly watches: ShardWatches;
  /** That of the claim. */
  readonly generation: string | undefined;
}

export class ShardSlot {
  /** Resolves when the shard is open, or will never be. */
  readonly claimed: Promise<unknown>;
  readonly ended: Promise<ShardEnd>;
  /** Null until the claim is granted. */
  token: number | null = null;
  isClosing = false;
  readonly #unwanted = new AbortController();
  readonly #shardEnded = new AbortController();
  readonly #port: ShardSlotPort;
  #open: OpenShard | null = null;
  #isFinishing = false;
  /** The shard is closing, but still takes calls while it waits for its leftovers. */
  #isLingering = false;
  /** The highest token that has led to a confirmation. */
  #confirmedAfter = 0;

  constructor(number: number, port: ShardSlotPort) {
    this.#port = port;
    const opening = this.#claim(number, port);
    this.claimed = opening;
    this.ended = opening.then(async (end) => {
      if (end !== null) return end;
      const { shard, watches } = this.#open as OpenShard;
      const shardEnd = await shard.ended;
      this.#shardEnded.abort();
      this.#giveUp();
      watches.close();
      port.released(this.token as number);
      return shardEnd;
    });
  }

  /** Null before the claim is granted, and once the shard takes no more calls. */
  get open(): OpenShard | null {
    return this.isClosing && !this.#isLingering ? null : this.#open;
  }

  /** Whether the shard stays open only for its invocations. */
  get awaitsInvocations(): boolean {
    return this.#isFinishing && this.open !== null && this.open.shard.stats().invocations > 0;
  }

  /** Asks the storage whether the claim holds, once for each later token. Tokens can fall when a database loses commits. */
  confirmIfBefore(token: number): void {
    if (token <= Math.max(this.token ?? Infinity, this.#confirmedAfter)) return;
    this.#confirmedAfter = token;
    this.open?.shard.confirm();
  }

  /** Like `close`, but waits for a quiet moment. Until then, `keep` takes the decision back. */
  closeWhenQuiet(): void {
    if (this.open === null) this.#close();
    else this.open.shard.planMove(() => this.#close());
  }

  keep(): void {
    this.open?.shard.cancelMove();
  }

  /** Commits what the shard has accepted, and releases it. */
  close(): void {
    const { open } = this;
    if (open === null || !this.#port.letsPromisesFinish()) return this.#close();
    if (this.#isFinishing) return;
    this.#isFinishing = true;
    void open.shard.finishPromises().then(() => this.#close());
  }

  #close(): void {
    if (this.isClosing) return;
    this.#giveUp();
    const open = this.#open;
    if (open !== null) void this.#closeAfterLeftovers(open.shard).finally(() => open.watches.close());
  }

  /** The steps that the shard takes during the first wait may send further events, so a second wait follows their commit. */
  async #closeAfterLeftovers(shard: Shard): Promise<void> {
    const { signal } = this.#shardEnded;
    const leftovers = this.#port.leftovers();
    shard.stopInvocations();
    const waits = [leftovers.promisesEnded(), leftovers.eventsSent(signal)].filter((wait) => wait !== null);
    if (waits.length > 0) {
      this.#isLingering = true;
      // A successor with the same path has claimed the shard already.
      shard.confirm();
      await Promise.race([Promise.all(waits), shard.ended]);
      this.#isLingering = false;
    }
    await shard.close(() => leftovers.eventsSent(signal));
  }

  abort(reason: string): void {
    this.#giveUp();
    this.#open?.shard.abort(reason);
    this.#open?.watches.close();
  }

  #giveUp(): void {
    this.isClosing = true;
    this.#isLingering = false;
    this.#open?.shard.cancelMove();
    this.#unwanted.abort();
  }

  /** Resolves with null if the shard is open. */
  async #claim(number: number, port: ShardSlotPort): Promise<ShardEnd | null> {
    const { signal } = this.#unwanted;
    const claiming = (async () => await port.store.claim(number, { signal }))();
    let claim: ShardStore | undefined;
    try {
      claim = await unlessAborted(claiming, signal);
      signal.throwIfAborted();
      const shard = port.start(claim);
      this.#open = { shard, watches: new ShardWatches(shard, port.clock), generation: claim.generation };
    } catch (error) {
      if (claim === undefined) claiming.then((late) => this.#release(late)).catch(() => {});
      else await this.#release(claim);
      return { cause: this.isClosing ? "closed" : "failed", reason: textOf(error) };
    }
    this.token = claim.token;
    port.opened(claim);
    return null;
  }

  async #release(unused: ShardStore): Promise<void> {
    await unused.release();
    this.#port.released(unused.token);
  }
}
