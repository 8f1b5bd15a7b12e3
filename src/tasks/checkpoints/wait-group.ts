/** Counts running jobs, so that others can wait until none is left. */
export class WaitGroup {
  readonly #waiters: (() => void)[] = [];
  #count = 0;

  get isIdle(): boolean {
    return this.#count === 0;
  }

  add(): void {
    this.#count += 1;
  }

  done(): void {
    this.#count -= 1;
    if (this.isIdle) for (const resolve of this.#waiters.splice(0)) resolve();
  }

  async idle(): Promise<void> {
    if (!this.isIdle) await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }
}
