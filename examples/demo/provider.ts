// Stands in for the payment and e-mail providers. It runs outside the replica, so its records survive the crash.
import { EventEmitter, once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { type Entry, isBlocked } from "./records.js";

/** Long enough that some sagas are always half done. */
const ACTIVATION_MS = 300;

/** Emits `recorded` after it has acted on a request, and before it answers. */
export class Provider extends EventEmitter<{ recorded: [Entry] }> {
  readonly records: Entry[] = [];
  /** How many requests came again with a key that the provider had already acted on. */
  repeats = 0;
  readonly #keys = new Set<unknown>();
  readonly #server = createServer((request, response) => {
    this.#statusFor(request).then(
      (status) => response.writeHead(status).end(),
      () => response.destroy(), // the replica was killed while it sent the request
    );
  });

  /** Resolves with the provider's URL. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  count(kind: Entry["kind"]): number {
    return this.records.filter((entry) => entry.kind === kind).length;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  /** Like a real provider, it acts once for each idempotency key. The same charge under a new key is a second charge. */
  async #statusFor(request: IncomingMessage): Promise<number> {
    const entry = (await json(request)) as Entry;
    if (entry.kind === "activations") await sleep(ACTIVATION_MS);
    if (entry.kind === "activations" && isBlocked(entry.customer)) return 403;
    const key = request.headers["idempotency-key"];
    if (this.#keys.has(key)) {
      this.repeats += 1;
      return 200;
    }
    this.#keys.add(key);
    this.records.push(entry);
    this.emit("recorded", entry);
    return 201;
  }
}
