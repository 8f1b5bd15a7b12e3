/**
 * Finds the actors that wait for tasks or runs, for the shards that a host has just claimed. No index leads to them, so
 * the shards that are claimed at about the same time share one scan of the kind.
 */
import { shardOf } from "../../../../machines/actors/placement.js";
import type { Settlers } from "../../../base/async/settlers.js";
import { sleep } from "../../../base/async/sleep.js";
import type { Clock } from "../../../base/time/clock.js";
import { HANDOFF_ROW_FORMAT } from "../../shard/steps/record.js";
import type { KindStore, StoredActor } from "../../state/state.js";

interface Request extends Settlers {
  readonly shard: number;
  readonly signal: AbortSignal;
  visit(rows: readonly StoredActor[]): Promise<void>;
}

/** How long a scan waits for further shards. */
const GATHER_MS = 1_000;
const PAGE_SIZE = 500;

export class WaitingActors {
  readonly #store: KindStore;
  readonly #clock: Clock;
  #requests: Request[] = [];
  #isBusy = false;

  constructor(store: KindStore, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Passes the shard's waiting actors to `visit`, until the signal aborts. Rejects if the scan or a visit fails. */
  scan(shard: number, visit: Request["visit"], signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#requests.push({ shard, signal, visit, resolve, reject });
      if (!this.#isBusy) void this.#work();
    });
  }

  async #work(): Promise<void> {
    this.#isBusy = true;
    while (this.#requests.length > 0) {
      await sleep(this.#clock, GATHER_MS, this.#requests[0]?.signal);
      const requests = this.#requests.splice(0);
      try {
        await this.#scanFor(new Set(requests));
        for (const request of requests) request.resolve();
      } catch (error) {
        for (const request of requests) request.reject(error);
      }
    }
    this.#isBusy = false;
  }

  async #scanFor(requests: Set<Request>): Promise<void> {
    for (let after: string | undefined; ;) {
      const shards = [...requests].filter(({ signal }) => !signal.aborted).map(({ shard }) => shard);
      if (shards.length === 0) return;
      const query = { shards, format: HANDOFF_ROW_FORMAT, limit: PAGE_SIZE };
      const page = await this.#store.scan(after === undefined ? query : { ...query, after });
      await Promise.all([...requests].map((request) => this.#visit(requests, request, page)));
      after = page[PAGE_SIZE - 1]?.id;
      if (after === undefined) return;
    }
  }

  async #visit(requests: Set<Request>, request: Request, page: readonly StoredActor[]): Promise<void> {
    const rows = page.filter(({ id }) => shardOf(id, this.#store.shards) === request.shard);
    try {
      if (!request.signal.aborted) await request.visit(rows);
    } catch (error) {
      requests.delete(request);
      request.reject(error);
    }
  }
}
