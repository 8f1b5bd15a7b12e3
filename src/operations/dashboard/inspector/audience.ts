/** The browsers of one inspector. The tree is followed from the first one's coming until the last one has gone. */
import { setTimeout as sleep } from "node:timers/promises";
import type { EventSink } from "../event-sink.js";
import type { Inspection, InspectionNews } from "./inspection.js";

/** Between two rounds. */
const PAUSE_MS = 500;
/** A browser that is so many rounds behind is sent away, and begins anew. */
const UNREAD_MAX = 8;

export class Audience {
  readonly #open: () => Inspection;
  /** With the rounds that each has not read. */
  readonly #browsers = new Set<{ readonly sink: EventSink; unread: number }>();
  #inspection: Inspection | null = null;

  constructor(open: () => Inspection) {
    this.#open = open;
  }

  add(sink: EventSink): void {
    if (sink.closed.aborted) return;
    const browser = { sink, unread: 0 };
    this.#browsers.add(browser);
    sink.closed.addEventListener("abort", () => this.#browsers.delete(browser) && this.#endIfUnseen());
    if (this.#inspection === null) void this.#follow((this.#inspection = this.#open()));
    void sink.send(this.#inspection.replay());
  }

  #endIfUnseen(): void {
    if (this.#browsers.size > 0) return;
    this.#inspection?.close();
    this.#inspection = null;
  }

  async #follow(inspection: Inspection): Promise<void> {
    while (this.#inspection === inspection) {
      const news = await inspection.round();
      if (this.#inspection === inspection) this.#tell(news);
      await sleep(PAUSE_MS, null, { ref: false });
    }
  }

  #tell(news: InspectionNews): void {
    for (const browser of this.#browsers) {
      if (++browser.unread > UNREAD_MAX) browser.sink.end();
      else void browser.sink.send(news).then(() => browser.unread--);
    }
  }
}
