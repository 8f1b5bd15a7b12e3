/**
 * Counts the calls of a node's own user that are under way. A node that drains or stops waits for those that had begun by
 * then, however many follow.
 */
export class OwnCalls {
  underWay = 0;
  /** Of those, the user's calls that no signal can abort, so that the stop of the node's machine does not end them. */
  withoutSignal = 0;
  /** Those that had begun before, unless they are over. */
  readonly #earlier: OwnCalls | null;

  constructor(earlier: OwnCalls | null = null) {
    this.#earlier = earlier?.areOver === false ? earlier : null;
  }

  /** Among these, or those that had begun before them. */
  get hasWithoutSignal(): boolean {
    return this.withoutSignal > 0 || this.#earlier?.hasWithoutSignal === true;
  }

  /** These, and all that had begun before them. */
  get areOver(): boolean {
    return this.underWay === 0 && (this.#earlier === null || this.#earlier.areOver);
  }
}
