/** Plain HTTP clients of an event stream. They cost much less than `connectActors`, so that the server is the limit. */
import { type ClientRequest, request } from "node:http";
import { within } from "../../test/support/within.js";
import { PATIENCE_MS } from "../app/remote.js";

/** Stays below the default backlog of a listening socket. */
const OPENING_MAX = 250;

export class Readers implements Disposable {
  #onData: (text: string) => void = () => {};
  /** The number of streams that the server has ended. */
  ended = 0;
  readonly #requests: ClientRequest[] = [];

  /** Opens one stream for each id, each as another user, and waits for their first views. */
  async open(url: string, ids: readonly string[]): Promise<void> {
    for (let from = 0; from < ids.length; from += OPENING_MAX) {
      const opening = ids.slice(from, from + OPENING_MAX).map((id) => this.#openOne(url, id));
      await within(PATIENCE_MS, "the first views", Promise.all(opening));
    }
  }

  /** Resolves when `isLast` returns true for a piece. */
  until(isLast: (text: string) => boolean): Promise<void> {
    const read = new Promise<void>((resolve) => {
      this.#onData = (text) => void (isLast(text) && resolve());
    });
    return within(PATIENCE_MS, "the last chunk", read);
  }

  [Symbol.dispose](): void {
    for (const each of this.#requests) each.destroy();
  }

  #openOne(url: string, id: string): Promise<void> {
    const headers = { "content-type": "application/json", authorization: `user-${this.#requests.length}` };
    const sent = request(`${url}/actors/watch`, { method: "POST", headers, agent: false });
    this.#requests.push(sent.end(JSON.stringify({ actors: [{ kind: "chat", id }] })));
    return new Promise((resolve, reject) => {
      let beginning: string | null = "";
      sent.on("error", reject).on("response", (response) => {
        if (response.statusCode !== 200) reject(new Error(`a stream got the status ${response.statusCode}`));
        response.on("error", reject).on("close", () => this.ended++);
        response.setEncoding("latin1").on("data", (text: string) => {
          if (beginning === null) return this.#onData(text);
          beginning += text;
          if (!beginning.includes('"view"') || !beginning.endsWith("\n\n")) return;
          beginning = null;
          resolve();
        });
      });
    });
  }
}

/** Returns a function that takes the pieces of one stream, and returns the data of the events that each completes. */
export function eventsOf(): (text: string) => readonly string[] {
  let rest = "";
  return (text) => {
    const events = (rest + text).split("\n\n");
    rest = events.pop() ?? "";
    return events.filter((event) => event.startsWith("data:")).map((event) => event.slice("data:".length));
  };
}
