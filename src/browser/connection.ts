/**
 * The one stream that carries all of a client's actors. Each request names all actors and their positions, so any
 * replica can serve it. A change to the list of actors opens a new stream.
 */
import { ActorRef, type RefPort } from "./actor-ref.js";
import type { ConnectionSnapshot } from "./api.js";
import { revive } from "./codec.js";
import { type ActorClientError, failure, isTransient, toFailure } from "./error.js";
import { eventParser } from "./event-parser.js";
import { backoffMs, type Endpoint, pause, post } from "./http.js";
import { Store } from "./store.js";
import { Tabs } from "./tabs.js";
import type { Frame, WatchRequest } from "./wire.js";

export class Connection implements RefPort {
  readonly endpoint: Endpoint;
  readonly closed: AbortSignal;
  readonly state = new Store<ConnectionSnapshot>({ status: "connecting" });
  readonly #closing = new AbortController();
  readonly #refs = new Set<ActorRef>();
  readonly #tabs: Tabs;
  #current: AbortController | undefined;
  #failures = 0;
  #isBackingOff = false;
  /** The gateway's limit, once the current stream has met it. */
  #actorsMax = Infinity;

  constructor(endpoint: Endpoint) {
    this.endpoint = endpoint;
    this.closed = this.#closing.signal;
    this.#tabs = new Tabs(endpoint.streamingTabsMax ?? 3, this.closed, () => this.reconnect());
  }

  ref(kind: string, id: string, create: boolean): ActorRef {
    const ref =
      Array.from(this.#refs).find((each) => each.id === id && each.kind === kind) ?? new ActorRef(this, kind, id);
    ref.use(create);
    return ref;
  }

  watch(ref: ActorRef): void {
    if (this.#refs.has(ref)) return;
    this.#refs.add(ref);
    if (this.closed.aborted) return failPending([ref], failure("CLOSED", "the client is closed"));
    this.activate();
    this.reconnect();
  }

  release(): void {
    if (this.#refs.size > this.#actorsMax) this.reconnect();
  }

  activate(): void {
    this.#tabs.activate();
  }

  /** An attempt in flight goes on, or frequent events would keep the stream from ever opening. */
  endBackoff(): void {
    this.#failures = 0;
    if (this.#isBackingOff) this.reconnect();
  }

  /** No frame of the old stream is handled after this call. */
  reconnect(): void {
    this.#current?.abort();
    if (this.closed.aborted) return;
    this.#current = new AbortController();
    void this.#run(this.#current.signal);
  }

  close(): void {
    this.#closing.abort();
    this.#current?.abort();
    this.#report("closed");
    failPending(this.#refs, failure("CLOSED", "the client is closed"));
  }

  async #run(signal: AbortSignal): Promise<void> {
    this.#actorsMax = Infinity;
    // The references of one render share a request.
    await pause(0, signal);
    while (!signal.aborted) {
      for (const ref of this.#refs) if (ref.isUnused) this.#refs.delete(ref);
      if (this.#refs.size === 0) return;
      const refs = Array.from(this.#refs);
      const { pollMs } = this.#tabs;
      const error = await this.#read(refs.slice(0, this.#actorsMax), pollMs > 0, signal).catch(toFailure);
      if (signal.aborted) return;
      if (error?.code === "TOO_MANY_ACTORS" && (error.limit ?? Infinity) < this.#actorsMax) {
        this.#actorsMax = error.limit ?? Infinity;
        for (const ref of refs.slice(this.#actorsMax)) ref.fail(error);
      } else if (error === undefined && pollMs > 0) await pause(pollMs, signal);
      else {
        this.#report("reconnecting", error);
        if (error !== undefined && !isTransient(error)) failPending(refs, error);
        this.#isBackingOff = true;
        await pause(backoffMs(this.#failures++), signal);
        this.#isBackingOff = false;
      }
    }
  }

  #read(refs: readonly ActorRef[], once: boolean, signal: AbortSignal): Promise<undefined> {
    const request: WatchRequest = { actors: refs.map((ref) => ref.target()), once };
    return post(this.endpoint, "watch", JSON.stringify(request), signal, async ({ body }, heard) => {
      const parse = eventParser();
      const write = (bytes: Uint8Array): void => {
        if (signal.aborted) return;
        heard();
        this.#failures = 0;
        this.#report("connected");
        for (const data of parse(bytes)) {
          const frame = revive(JSON.parse(data)) as Frame;
          if (!signal.aborted) refs[frame.actor]?.receive(frame);
        }
      };
      // The pipe cancels the body when the signal aborts or `write` throws.
      await (body as ReadableStream<Uint8Array>).pipeTo(new WritableStream({ write }), { signal });
      return undefined;
    });
  }

  #report(status: ConnectionSnapshot["status"], error?: ActorClientError): void {
    const last = this.state.value;
    if (last.status !== status || last.error?.code !== error?.code) this.state.set({ status, ...(error && { error }) });
  }
}

/** A loaded reference keeps its snapshot while the connection is down. */
function failPending(refs: Iterable<ActorRef>, error: ActorClientError): void {
  for (const ref of refs) if (!ref.isLoaded) ref.fail(error);
}
