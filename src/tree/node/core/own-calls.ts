/**
 * Counts the calls of a node's own user that are under way. A node that drains or stops waits for those that had begun by
 * then, however many follow.
 */
export class OwnCalls {
  underWay = 0;
  /** Those that had begun before, unless they are over. */
  readonly #earlier: OwnCalls | null;

  constructor(earlier: OwnCalls | null = null) {
    this.#earlier = earlier?.areOver === false ? earlier : null;
  }

  /** These, and all that had begun before them. */
  get areOver(): boolean {
    return this.underWay === 0 && (this.#earlier === null || this.#earlier.areOver);
  }
}
