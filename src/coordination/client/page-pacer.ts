/**
 * Sizes the pages of one list. The root steps over all earlier items for each page, so a long list needs long pages. But
 * on a slow link a long page would hold up the lease's renewals. So pages grow only while they arrive quickly.
 */
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../../node-api/node.js";
import type { Clock } from "../../base/time/clock.js";

/** A page that is faster than this doubles the next one, and a page that is slower than twice this halves it. */
const QUICK_PAGE_MS = 100;

export class PagePacer {
  readonly #clock: Clock;
  readonly #factorMax: number;
  #factor = 1;

  /** `usualBytes` is the size of a page without a factor. A page stays within half of a message. */
  constructor(node: Endpoint, usualBytes: number) {
    this.#clock = node.clock;
    this.#factorMax = Math.max(1, Math.floor((coreOf(node)?.maxBodyBytes() ?? 0) / 2 / usualBytes));
  }

  /** Reads the next page. `ask` gets the fields that its request is to have. */
  async read<Page>(ask: (size: { readonly pageFactor?: number }) => Promise<Page>): Promise<Page> {
    const startMs = this.#clock.now();
    const page = await ask(this.#factor === 1 ? {} : { pageFactor: this.#factor });
    const tookMs = this.#clock.now() - startMs;
    if (tookMs < QUICK_PAGE_MS) this.#factor = Math.min(this.#factorMax, 2 * this.#factor);
    else if (tookMs > 2 * QUICK_PAGE_MS) this.#factor = Math.ceil(this.#factor / 2);
    return page;
  }
}
