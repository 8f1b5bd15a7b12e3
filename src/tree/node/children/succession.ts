/**
 * Which processes a child's path passes between: who held it before, who was offered it, and how often it changed hands.
 *
 * Example: `shop.orders` is deployed anew. The new process announces itself and gets an offer; once it uses that, the older one
 * is the predecessor. If that is heard again without leaving in order, the takeover counts as contested.
 */
import type { Epoch } from "../../../../machines/node/epoch.js";
import {
  CONTESTED,
  isTakeoverAllowed,
  NO_TAKEOVERS,
  noteTakeover,
  ORDERLY,
} from "../../../../machines/node/takeover-limit.js";
import type { NodeCore } from "../core/core.js";
import { isOfferOld, type Offer, offerLeftMs } from "./offer.js";

/** A child as its parent knows it. */
export interface EndedChild {
  readonly path: string;
  readonly epoch: Epoch;
  /** Its latest session. */
  readonly session: string;
}

/** The process that held the path before, to fence it when it speaks. */
export interface Predecessor {
  readonly boot: string;
  readonly session: string;
  contested: boolean;
}

export class Succession {
  readonly #core: NodeCore;
  offer: Offer | null = null;
  /** The process that held the path until the latest session was opened, if it had one then. */
  displaced: EndedChild | null = null;
  predecessor: Predecessor | null = null;
  /** Contested ones. */
  #takeovers = NO_TAKEOVERS;
  /** Those in which the older process left in order. */
  #handovers = NO_TAKEOVERS;
  /** Ends the wait for a process that was offered the path; null while no call waits for one. */
  #forgetSuccessor: (() => void) | null = null;

  constructor(core: NodeCore) {
    this.#core = core;
  }

  forgetOldOffer(): void {
    if (this.offer !== null && isOfferOld(this.offer, this.#core.now())) this.offer = null;
  }

  /** Another process than this one was offered the path, and has not used that yet. */
  isOfferedBeside(boot: string): boolean {
    const { offer } = this;
    return offer !== null && offer.boot !== boot && !isOfferOld(offer, this.#core.now());
  }

  /** Calls back once the process that was offered the path has not come in time. */
  awaitSuccessor(forsaken: () => void): void {
    if (this.offer === null || this.#forgetSuccessor !== null) return;
    const tell = (): void => {
      this.#forgetSuccessor = null;
      forsaken();
    };
    this.#forgetSuccessor = this.#core.wait(tell, Math.ceil(offerLeftMs(this.offer, this.#core.now())) + 1);
  }

  /** Somebody has come. */
  succeeded(): void {
    this.offer = null;
    this.#forgetSuccessor?.();
    this.#forgetSuccessor = null;
  }

  /** Two processes take the path from each other again and again. */
  get isFoughtFor(): boolean {
    const nowMs = this.#core.now();
    return !isTakeoverAllowed(this.#takeovers, nowMs, CONTESTED) || !isTakeoverAllowed(this.#handovers, nowMs, ORDERLY);
  }

  /** Somebody speaks in a session that is over: if it held the path before, two are known to be alive. */
  heardIn(session: string): void {
    const { predecessor } = this;
    if (predecessor?.session !== session || predecessor.contested) return;
    this.#takeovers = noteTakeover(this.#takeovers, this.#core.now(), CONTESTED);
    predecessor.contested = true;
  }

  /** An older process has left in order. Returns whether it was the latest one, which need not be fenced any more. */
  leftInOrder(session: string): boolean {
    this.#handovers = noteTakeover(this.#handovers, this.#core.now(), ORDERLY);
    if (this.predecessor?.session !== session) return false;
    this.predecessor = null;
    return true;
  }

  /** What the link of a newer process goes on with. */
  passOn(): Succession {
    const next = new Succession(this.#core);
    next.predecessor = this.predecessor;
    next.#takeovers = this.#takeovers;
    next.#handovers = this.#handovers;
    this.succeeded();
    return next;
  }
}
