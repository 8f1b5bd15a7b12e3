/** Follows an id from one start to the next, in this replica and in others. `watch` and `until` are built on it. */
import { unlessAborted, whenAborted } from "../../base/async/abort.js";
import type { LiveRoute } from "../directory/live-protocol.js";
import { type LiveClient, mayPass } from "./client.js";
import { detachedResult, encodeView, roomBytesOf } from "./encoded-views.js";
import type { LiveActor } from "./live-actor.js";
import type { LocalActors } from "./local-actors.js";
import { type Address, keyOf, type Result } from "./messages.js";
import type { Registrar } from "./registrar.js";
import { WatchFeed } from "./watch-feed.js";

/** Gets null while there is no actor. It must not throw. */
export type ResultListener = (result: Result | null) => void;

/** `position` names the start and its step, or is empty for no actor. */
type Report = (position: string, result: Result | null) => void;

export class LiveWatches {
  readonly #client: LiveClient;
  readonly #actors: LocalActors;
  readonly #registrar: Registrar;
  /** By the replica's boot id. */
  readonly #feeds = new Map<string, WatchFeed>();
  /** The waits for the root or another replica, which a start in this replica ends. By key. */
  readonly #elsewhere = new Map<string, Set<AbortController>>();
  #sessions = 0;

  constructor(client: LiveClient, actors: LocalActors, registrar: Registrar) {
    this.#client = client;
    this.#actors = actors;
    this.#registrar = registrar;
  }

  started(address: Address): void {
    for (const wait of this.#elsewhere.get(keyOf(address)) ?? []) wait.abort();
  }

  /** Calls the listener with the current view and each change, until the signal aborts. @throws a final error */
  async follow(address: Address, listener: ResultListener, signal: AbortSignal): Promise<void> {
    let last: string | undefined;
    const report: Report = (position, result) => {
      if (position === last || signal.aborted) return;
      last = position;
      listener(result);
    };
    for (let failures = 0; !signal.aborted;) {
      const before = last;
      const actor = this.#actors.get(address);
      if (actor === undefined) await this.#followElsewhere(address, report, failures, signal);
      else await this.#followHere(actor, report, signal);
      failures = last === before ? failures + 1 : 0;
    }
  }

  #followHere(actor: LiveActor, report: Report, signal: AbortSignal): Promise<void> {
    const { core } = this.#client;
    const reportView = (): void =>
      report(
        `${core.boot}.${actor.serial}.${actor.steps}`,
        detachedResult(encodeView(actor, actor.view, roomBytesOf(core))),
      );
    return waitFor(signal, (end) => {
      const forget = actor.listen((view) => (view === null ? end() : reportView()));
      reportView();
      return forget;
    });
  }

  async #followElsewhere(address: Address, report: Report, failures: number, outer: AbortSignal): Promise<void> {
    const key = keyOf(address);
    const wait = new AbortController();
    const { signal } = wait;
    const waits = this.#elsewhere.get(key) ?? new Set();
    this.#elsewhere.set(key, waits.add(wait));
    const forget = whenAborted(outer, () => wait.abort());
    try {
      if (failures > 0) await this.#client.pause(failures, signal);
      const route = await unlessAborted(this.#client.locator.find(key), signal);
      if (route === null) {
        report("", null);
        await waitFor(signal, (end) => this.#registrar.awaitStart(key, end));
      } else if (route.path !== this.#client.core.path) await this.#followAt(route, address, report, signal);
    } catch (error) {
      if (!signal.aborted && !mayPass(error)) throw error;
    } finally {
      forget();
      waits.delete(wait);
      if (waits.size === 0) this.#elsewhere.delete(key);
    }
  }

  #followAt(route: LiveRoute, { kind, id }: Address, report: Report, signal: AbortSignal): Promise<void> {
    const { boot, serial } = route;
    return waitFor(signal, (end, fail) => {
      let hasEnded = false;
      const unwatch = this.#feedOf(route).watch(
        { kind, id, boot, serial },
        (change) => {
          if (change?.result) return report(`${boot}.${serial}.${change.step}`, change.result);
          hasEnded = true;
          end();
        },
        fail,
      );
      return () => unwatch(hasEnded);
    });
  }

  #feedOf({ path, boot }: LiveRoute): WatchFeed {
    const session = (): string => `${this.#client.core.boot}.${++this.#sessions}`;
    const feed = this.#feeds.get(boot) ?? new WatchFeed(this.#client, path, session(), () => this.#feeds.delete(boot));
    this.#feeds.set(boot, feed);
    return feed;
  }
}

/** Resolves when `end` is called or the signal aborts, and then calls the function that `begin` has returned. */
async function waitFor(
  signal: AbortSignal,
  begin: (end: () => void, fail: (error: unknown) => void) => () => void,
): Promise<void> {
  const cleanups: (() => void)[] = [];
  try {
    await new Promise<void>((resolve, reject) => cleanups.push(begin(resolve, reject), whenAborted(signal, resolve)));
  } finally {
    for (const cleanup of cleanups) cleanup();
  }
}
