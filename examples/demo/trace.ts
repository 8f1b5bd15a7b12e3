// Turns a node's log at the level trace into events, so that the demo can show the messages that really travel.
import { EventEmitter, on, once } from "node:events";
import { pino } from "pino";

export interface Traced {
  readonly event: string;
  readonly time: number;
  readonly from: string;
  readonly to: string;
  readonly kind: string;
  /** The same for the messages of one frame. */
  readonly batch: number;
  readonly msg: string;
}

export class Trace {
  readonly logger = pino({ level: "trace" }, { write: (line) => this.#write(line) });
  readonly #messages = new EventEmitter();

  /** Calls `listener` with each message, until the returned function is called. */
  listen(listener: (message: Traced) => void): () => void {
    this.#messages.on("message", listener);
    return () => this.#messages.off("message", listener);
  }

  /** Resolves with the next `count` messages that match. */
  async next(count: number, matches: (message: Traced) => boolean, signal: AbortSignal): Promise<readonly Traced[]> {
    const found: Traced[] = [];
    for await (const [message] of on(this.#messages, "message", { signal }) as AsyncIterable<[Traced]>) {
      if (matches(message)) found.push(message);
      if (found.length === count) break;
    }
    return found;
  }

  /** Resolves with the next line `machine.crashed`. */
  async nextCrash(signal: AbortSignal): Promise<object> {
    const [line] = (await once(this.#messages, "crash", { signal })) as [object];
    return line;
  }

  #write(line: string): void {
    const entry = JSON.parse(line) as Traced;
    if (entry.event.startsWith("message.")) this.#messages.emit("message", entry);
    if (entry.event === "machine.crashed") this.#messages.emit("crash", entry);
  }
}
