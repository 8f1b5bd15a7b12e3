/**
 * The list of one start of the parent's machine, and the orders that the machine has sent to its entries.
 *
 * A _listing_ is one child in the user's eyes. It begins when an id is listed with a new version, or is removed and listed
 * again after the parent has heard that the child has finished. Restarts after a crash belong to the same listing.
 */
import type { History } from "../fleet/history.js";
import type { Entry, Order } from "./machines.js";
import type { ChildrenRule } from "./rules.js";
import type { Run, Runs } from "./runs.js";

interface Listing extends Entry {
  /** The latest run. */
  run: Run | null;
  isFinishHeard: boolean;
  /** It was listed again before the machine heard of its run's finish. The node may have known, and begun a new listing. */
  mayBeRenewed: boolean;
}

interface SentOrder {
  readonly listing: Listing;
  readonly isEvent: boolean;
  readonly mayBeForNext: boolean;
  hasArrived: boolean;
}

export class ListModel {
  /** How many events the parent has logged as dropped. */
  droppedCount = 0;
  readonly #history: History<ChildrenRule>;
  readonly #runs: Runs;
  readonly #listings = new Map<string, Listing>();
  readonly #listingOf = new Map<Run, Listing>();
  readonly #orders = new Map<number, SentOrder>();

  constructor(history: History<ChildrenRule>, runs: Runs) {
    this.#history = history;
    this.#runs = runs;
  }

  get entries(): Entry[] {
    return Array.from(this.#listings.values(), ({ id, args }) => ({ id, args }));
  }

  list({ id, args }: Entry): void {
    this.#listings.set(id, { id, args, run: null, isFinishHeard: false, mayBeRenewed: false });
  }

  unlist(id: string): void {
    this.#listings.delete(id);
  }

  /** The entry was removed and listed again within one iteration. */
  relisted(id: string): void {
    const listing = this.#listings.get(id);
    if (listing?.isFinishHeard === true) this.list(listing);
    else if (listing?.run?.end === "finished") listing.mayBeRenewed = true;
  }

  started(run: Run): void {
    const listing = this.#listings.get(run.id);
    if (listing?.args.version !== run.version) return;
    Object.assign(listing, { run, isFinishHeard: false, mayBeRenewed: false });
    this.#listingOf.set(run, listing);
  }

  finishHeard(run: Run): void {
    const listing = this.#listings.get(run.id);
    if (listing?.run === run) listing.isFinishHeard = true;
  }

  stopped(run: Run): void {
    if (this.#listings.get(run.id)?.run === run && !run.hasMetOutage)
      this.#history.breaks("spares-running", `${run.name} was stopped, but is still listed`);
  }

  sent(id: string, { orderId }: Order, { isEvent }: Pick<SentOrder, "isEvent">): void {
    const listing = this.#listings.get(id);
    if (listing !== undefined)
      this.#orders.set(orderId, { listing, isEvent, mayBeForNext: listing.mayBeRenewed, hasArrived: false });
  }

  /** Ignores the orders of another start of the parent's machine. */
  received(run: Run, { orderId }: Order): void {
    const sent = this.#orders.get(orderId);
    if (sent === undefined) return;
    const { listing } = sent;
    const isSameListing = sent.mayBeForNext || (this.#listingOf.get(run) ?? listing) === listing;
    if (run.version !== listing.args.version || !isSameListing)
      this.#history.breaks(
        "reaches-entry",
        `order ${orderId} for ${listing.id}@${listing.args.version} reached ${run.name}`,
      );
    sent.hasArrived = true;
  }

  /** The differences between the list and what runs. */
  *differences(): Generator<string> {
    const running = this.#runs.running.filter(({ version }) => version > 0);
    for (const run of running) if (this.#listings.get(run.id)?.run !== run) yield `${run.name} runs, but is not listed`;
    for (const { id, args, run } of this.#listings.values()) {
      const isRight = run !== null && (run.end === "finished" || running.includes(run));
      if (!isRight) yield `${id}@${args.version} does not run`;
    }
  }

  /** Yields a problem while more events are missing than the parent has logged. */
  *silentLosses(): Generator<string> {
    const lost = [...this.#orders].filter(([, { isEvent, hasArrived }]) => isEvent && !hasArrived);
    if (lost.length > this.droppedCount)
      yield `the orders ${lost.map(([orderId]) => orderId).join()} are lost, but ${this.droppedCount} were logged`;
  }
}
