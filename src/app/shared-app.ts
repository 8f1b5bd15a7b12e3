/**
 * `sharedApp`: one replica for each process, in a framework that evaluates the same module in several bundles.
 *
 * AZ3. Two replicas of one name never run in a process at once: a new one starts when the last one has ended.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { whenAborted } from "../base/async/abort.js";
import { WrongStateError } from "../base/errors.js";
import { record } from "../base/option-checks.js";
import { announceSignal } from "../nodes/signals.js";
import { assertToken } from "../tree/protocol/path.js";
import type { App } from "./api.js";
import { beforeExit } from "./before-exit.js";
import { type AppGetter, CLOSING } from "./app-getter.js";
import type { AppOptions } from "./options/options.js";
import { startApp } from "./start-app.js";

const REGISTRY = Symbol.for("fractal-tree.sharedApps");
/** How long running work delays the restart after an edit. */
const RESTART_MS = 1_000;

type Start = (signal: AbortSignal) => Promise<App>;

/**
 * Returns a function that resolves with this process's replica of an application, for frameworks such as Next.js. The
 * first call starts the replica, and so does the next call after a failure. All bundles share it by its name.
 *
 * If `NODE_ENV` is `development`, the replica restarts after `sharedApp` has run again, as after an edit. At SIGTERM or
 * SIGINT, the process exits only after the replica has stopped. `actorGateway` takes the function in place of an app.
 *
 * @throws InvalidPathError for an invalid name. The function rejects as `startApp` does.
 * @example
 * ```ts
 * const getApp = sharedApp({ name: "shop", storage: "file:./data" });
 * const app = await getApp();
 * await app.stop();
 * ```
 */
export function sharedApp<Inputs>(options: AppOptions<Inputs>): AppGetter {
  const { name } = record("options", options);
  assertToken("name", name);
  const start: Start = async (signal) => {
    const app = await startApp({ ...options, signal: options.signal ?? signal });
    const forget = whenAborted(shared.closing, () => announceSignal(app));
    void app.ended.then(forget);
    return app;
  };
  const registry = ((globalThis as { [REGISTRY]?: Map<string, SharedReplica> })[REGISTRY] ??= new Map());
  const shared: SharedReplica = registry.get(name) ?? new SharedReplica(start);
  registry.set(name, shared);
  if (process.env["NODE_ENV"] === "development") shared.replace(start);
  return Object.assign(() => shared.get(), { [CLOSING]: shared.closing });
}

class SharedReplica {
  readonly #closing = new AbortController();
  /** Aborts at the first signal. */
  readonly closing = this.#closing.signal;
  /** Handlers must not inherit the context of the request that happens to start the replica. */
  readonly #inFirstContext = AsyncLocalStorage.snapshot();
  /** Cancels a start that still waits for its storage when the process is about to exit. */
  readonly #exiting = new AbortController();
  #start: Start;
  #current: Promise<App> | null = null;
  #isOutdated = true;
  #hasStarted = false;

  constructor(start: Start) {
    this.#start = start;
  }

  replace(start: Start): void {
    this.#start = start;
    this.#isOutdated = true;
  }

  async get(): Promise<App> {
    if (process.env["NEXT_PHASE"] === "phase-production-build") {
      throw new WrongStateError(
        'the application does not start during next build; call "await connection()" first, so that the page is rendered for each request',
      );
    }
    if (!this.#hasStarted) beforeExit({ begin: () => this.#closing.abort(), finish: () => this.#finish() });
    this.#hasStarted = true;
    if (this.#current === null || (this.#isOutdated && !this.closing.aborted)) this.#current = this.#restart();
    return await this.#current;
  }

  #restart(): Promise<App> {
    this.#isOutdated = false;
    const stopped = this.#stop(this.#current, { timeoutMs: RESTART_MS }); // AZ3
    const started = stopped.then(() => this.#inFirstContext(this.#start, this.#exiting.signal));
    const outdate = (): void => {
      if (this.#current === started) this.#isOutdated = true;
    };
    void started.then((app) => app.ended).then(outdate, outdate);
    return started;
  }

  #finish(): Promise<void> {
    this.#exiting.abort();
    return this.#stop(this.#current);
  }

  async #stop(replica: Promise<App> | null, options = {}): Promise<void> {
    const app = await replica?.catch(() => undefined);
    await app?.stop(options);
  }
}
