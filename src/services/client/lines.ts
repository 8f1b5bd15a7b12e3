/** Work that has the same name is done one after the other. */
export class Lines {
  readonly #ends = new Map<string, Promise<void>>();

  /** Resolves when all that is in the line now is over; undefined if that is nothing. */
  endOf(name: string): Promise<void> | undefined {
    return this.#ends.get(name);
  }

  join<Value>(name: string, work: () => Promise<Value>): Promise<Value> {
    const done = this.#ends.get(name)?.then(work) ?? work();
    const leave = (): void => {
      if (this.#ends.get(name) === end) this.#ends.delete(name);
    };
    const end = done.then(leave, leave);
    this.#ends.set(name, end);
    return done;
  }
}
