/** The idempotency keys of one actor's uncommitted steps. Most actors have one at a time, which needs no set. */
export class UncommittedKeys {
  #one: string | undefined;
  #others: Set<string> | undefined;

  has(key: string): boolean {
    return key === this.#one || this.#others?.has(key) === true;
  }

  add(key: string): void {
    if (this.#one === undefined) this.#one = key;
    else (this.#others ??= new Set()).add(key);
  }

  delete(key: string): void {
    if (key === this.#one) this.#one = undefined;
    else this.#others?.delete(key);
  }

  clear(): void {
    this.#one = this.#others = undefined;
  }
}
