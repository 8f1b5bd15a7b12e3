/**
 * The reference to one actor.
 *
 * BC3. A snapshot is replaced only by a later one, although answers and streams of several replicas overtake each other.
 * BC4. While there are listeners, only the stream changes the snapshot. So chunks come before the view that ends them.
 */
import type { LoadedSnapshot, Observer, RemoteActor, RemoteSnapshot, Subscription } from "./api.js";
import { encode } from "./codec.js";
import { ActorClientError, guarded, log } from "./error.js";
import type { Endpoint } from "./http.js";
import { type Listener, Listeners } from "./listeners.js";
import { SendQueue } from "./send-queue.js";
import { emptySnapshot, loadedSnapshot } from "./snapshot.js";
import { Store } from "./store.js";
import type { FrameBody, WatchTarget, WireEvent, WireView } from "./wire.js";

export interface RefPort {
  readonly endpoint: Endpoint;
  readonly closed: AbortSignal;
  /** Makes sure that the stream includes the actor. */
  watch(ref: ActorRef): void;
  /** Gives the place of a released actor to one that has none. */
  release(): void;
  reconnect(): void;
  /** The gateway has accepted an event, so a stream is likely to succeed too. */
  endBackoff(): void;
  /** The user acts in this tab. */
  activate(): void;
}

/** How long `request` waits for the stream to deliver its revision. */
const CATCH_UP_MS = 1_000;

export class ActorRef implements RemoteActor {
  readonly kind: string;
  readonly id: string;
  readonly #port: RefPort;
  readonly #store = new Store<RemoteSnapshot>(emptySnapshot(0));
  readonly #listeners = new Listeners();
  readonly #queue: SendQueue;
  #view: WireView | undefined;
  /** The `createdAtMs` of the actor that had this id before. */
  #formerAtMs: number | undefined;
  #seen: WatchTarget["seen"] = null;
  #create = false;
  #isReleased = false;
  #ready: Promise<LoadedSnapshot> | undefined;

  constructor(port: RefPort, kind: string, id: string) {
    this.kind = kind;
    this.id = id;
    this.#port = port;
    this.#queue = new SendQueue(port.endpoint, port.closed);
  }

  get ready(): Promise<LoadedSnapshot> {
    this.use();
    return (this.#ready ??= new Promise((resolve, reject) => {
      const settle = (snapshot: RemoteSnapshot): void => {
        if (snapshot.status === "loading") return;
        unsubscribe();
        if (snapshot.error === undefined) resolve(snapshot as LoadedSnapshot);
        else reject(snapshot.error);
      };
      const { unsubscribe } = this.#store.subscribe(settle);
      settle(this.#store.value);
    }));
  }

  readonly getSnapshot = (): RemoteSnapshot => {
    this.use();
    return this.#store.value;
  };

  readonly subscribe = (observer: Observer<RemoteSnapshot>): Subscription =>
    this.#hold(this.#store.subscribe(observer).unsubscribe);

  readonly on = (type: string, listener: (event: never, position: never) => void): Subscription => {
    if (this.#listeners.isMidStream) this.#port.reconnect();
    return this.#hold(this.#listeners.add(type, listener as Listener));
  };

  readonly send = (event: WireEvent): void => {
    const { kind, id } = this;
    const { onError = log } = this.#port.endpoint;
    this.#enqueue(event, false).catch((error: ActorClientError) => guarded(() => onError(error, { kind, id, event })));
  };

  readonly request = async (event: WireEvent): Promise<LoadedSnapshot> => {
    const view = await this.#enqueue(event, true);
    // The user may send, but not watch.
    if (view === undefined) return this.#store.value as LoadedSnapshot;
    if (this.#listeners.isEmpty) this.#show(view);
    else await this.#catchUp(view.revision); // BC4
    return loadedSnapshot(view);
  };

  readonly release = (): void => {
    this.#isReleased = true;
    this.#port.release();
  };

  /** Whether the next stream can leave the actor out. */
  get isUnused(): boolean {
    return this.#isReleased && !this.#store.isObserved && this.#listeners.isEmpty && this.#queue.size === 0;
  }

  get isLoaded(): boolean {
    return this.#store.value.value !== undefined;
  }

  /** `create` counts only until the first view, so that a reconnect does not bring back a deleted actor. */
  use(create = false): void {
    this.#isReleased = false;
    if (create && !this.#create && this.#view === undefined) {
      this.#create = true;
      this.#port.reconnect();
    }
    this.#port.watch(this);
  }

  target(): WatchTarget {
    return { kind: this.kind, id: this.id, create: this.#create, seen: this.#seen, runs: this.#listeners.positions() };
  }

  receive(frame: FrameBody): void {
    if ("chunk" in frame) this.#listeners.chunk(frame);
    else if ("ended" in frame) this.#listeners.ended(frame.ended);
    else if ("error" in frame) this.fail(new ActorClientError(frame.error));
    else if ("emitted" in frame) {
      this.#seen = [frame.createdAtMs, frame.revision];
      this.#listeners.emitted(frame);
    } else if ("view" in frame) {
      const { createdAtMs, revision } = frame.view;
      if (this.#seen?.[0] !== createdAtMs || this.#seen[1] < revision) this.#seen = [createdAtMs, revision];
      this.#show(frame.view);
    }
  }

  fail(error: ActorClientError): void {
    const { revision, status, error: previous } = this.#store.value;
    this.#seen = null;
    if (previous?.code === error.code) return;
    if (status !== "loading") this.#ready = undefined;
    this.#store.set(emptySnapshot(revision, error));
  }

  #show(view: WireView): void {
    if (!this.#isNews(view)) return; // BC3
    if (this.#view?.createdAtMs !== view.createdAtMs) this.#formerAtMs = this.#view?.createdAtMs;
    if (this.#store.value.status === "failed") this.#ready = undefined;
    this.#view = view;
    this.#create = false;
    this.#store.set(loadedSnapshot(view));
  }

  #isNews(view: WireView): boolean {
    const last = this.#view;
    if (last?.createdAtMs !== view.createdAtMs) return view.createdAtMs !== this.#formerAtMs;
    // A later step with a used revision shows that the storage has lost commits.
    if (view.revision > last.revision || view.updatedAtMs > last.updatedAtMs) return true;
    // With other credentials, the same revision may show other fields.
    return view.revision === last.revision && (!this.isLoaded || encode(view) !== encode(last));
  }

  async #enqueue(event: WireEvent, view: boolean): Promise<WireView | undefined> {
    this.use();
    this.#port.activate();
    const answer = await this.#queue.add({ kind: this.kind, id: this.id, create: this.#create, event, view });
    this.#port.endBackoff();
    // The actor exists now, and a new stream makes the gateway look for it at once.
    if (this.#store.value.error?.code === "ACTOR_NOT_FOUND") this.#port.reconnect();
    return answer;
  }

  #catchUp(revision: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        unsubscribe();
        resolve();
      };
      const check = (snapshot: RemoteSnapshot): void => void (snapshot.revision >= revision && end());
      const timer = setTimeout(end, CATCH_UP_MS);
      const { unsubscribe } = this.#store.subscribe(check);
      check(this.#store.value);
    });
  }

  #hold(remove: () => void): Subscription {
    this.use();
    return {
      unsubscribe: () => {
        remove();
        this.release();
      },
    };
  }
}
