/** The processes of one run, and the deploy that replaces them. A _worker_ is a replica other than the web process. */
import type { App, AppOptions } from "../../../src/app.js";
import type { Logger } from "../../../src/index.js";
import type { SimulatedHost, SimulatedWorld } from "../../../src/testing/index.js";
import { type Application, applicationOf, webOptions, workerOptions } from "./application.js";
import type { Books } from "./books.js";
import type { Library } from "./library.js";
import type { Change, Program, Replacement } from "./program.js";
import { Storage } from "./storage.js";
import { type Process, sleep } from "./work.js";

export interface Replica extends Process {
  readonly app: App;
  readonly kinds: Application;
  readonly host: SimulatedHost;
  /** The requests that it is answering. */
  readonly requests: Set<Promise<void>>;
}

/** The default `shutdownTimeoutMs`, and the time for the connections to close. */
const STOP_MAX_MS = 20_000;

export class Fleet {
  readonly storage: Storage;
  /** Those that take requests. The web process is the first. */
  serving: readonly Replica[] = [];
  readonly #shared: Pick<Process, "api" | "program" | "books">;
  readonly #world: SimulatedWorld;
  #workers = 0;

  constructor(api: Library, program: Program, world: SimulatedWorld, books: Books) {
    this.#shared = { api, program, books };
    this.#world = world;
    this.storage = new Storage(api, world, program);
  }

  get web(): Replica {
    return this.serving[0] as Replica;
  }

  async start(change: Change): Promise<void> {
    const workers = this.#shared.program.replacements.map(() => this.#startWorker(change));
    this.serving = await Promise.all([this.#start("web", change, webOptions), ...workers]);
  }

  /** Replaces each worker in turn. A release that does not start is rolled back. */
  async deploy(): Promise<void> {
    const { program, books } = this.#shared;
    const old = new Set(this.serving.slice(1));
    for (const replacement of program.replacements) {
      const fitting = [...old].find(({ app }) => app.isRoot === (replacement.replaces === "root"));
      const predecessor = (fitting ?? [...old][0]) as Replica;
      old.delete(predecessor);
      if (!(await this.#replace(predecessor, replacement))) return;
    }
    if (program.change === "rename") books.breaks("same-meaning", "the release with a renamed field has started");
  }

  /** Resolves with whether the successor has started. */
  async #replace(predecessor: Replica, { successor, gapMs }: Replacement): Promise<boolean> {
    const { clock } = this.#world;
    if (successor === "before") {
      if (!(await this.#addSuccessor())) return false;
      await sleep(clock, gapMs);
      await this.#stop(predecessor);
      return true;
    }
    const stopped = this.#stop(predecessor);
    if (successor === "after") await stopped;
    await sleep(clock, gapMs);
    const hasStarted = await this.#addSuccessor();
    if (!hasStarted) this.#serve(await this.#startWorker("none"));
    await stopped;
    return hasStarted;
  }

  async #addSuccessor(): Promise<boolean> {
    const { program, books } = this.#shared;
    try {
      this.#serve(await this.#startWorker(program.change));
      return true;
    } catch (error) {
      const text = String(error);
      if (program.change === "rename" && text.includes("balance") && text.includes("cents")) books.note(text);
      else books.breaks("replaced", `a successor did not start: ${text}`);
      return false;
    }
  }

  #serve(replica: Replica): void {
    this.serving = [...this.serving, replica];
  }

  /** Stops as `stopOnSignals` does with a server: the requests in flight end first. Then the process exits. */
  async #stop(replica: Replica): Promise<void> {
    const { name, app, books, host, requests } = replica;
    const { clock } = this.#world;
    this.serving = this.serving.filter((each) => each !== replica);
    await Promise.all(requests);
    books.note(`${name} stops${app.isRoot ? ", and is the root" : ""}`);
    const limitMs = clock.now() + STOP_MAX_MS;
    await app.stop();
    if (clock.now() > limitMs) books.breaks("replaced", `${name} has outlasted the time limit of its stop`);
    books.note(`${name} exits`);
    host.kill();
  }

  #startWorker(change: Change): Promise<Replica> {
    return this.#start(`r${++this.#workers}`, change, workerOptions);
  }

  async #start(
    name: string,
    change: Change,
    optionsOf: (process: Process, kinds: Application) => Partial<AppOptions>,
  ): Promise<Replica> {
    const host = this.#world.network.host(name);
    const process: Process = { ...this.#shared, name, change, clock: host.clock };
    const kinds = applicationOf(process);
    process.books.note(`${name} starts with the change "${change}"`);
    const options = { ...optionsOf(process, kinds), logger: loggerOf(process) };
    const app = await this.storage.startApp(host, options).catch((error: unknown) => {
      host.kill();
      throw error;
    });
    await app.live.of(kinds.session).start(name);
    process.books.note(`${name} serves`);
    return { ...process, app, kinds, host, requests: new Set() };
  }
}

function loggerOf({ name, books }: Process): Logger {
  const lineOf = (fields: object, text = ""): string => `${name} logs ${String(Reflect.get(fields, "event"))}: ${text}`;
  const loud = (fields: object, text?: string): void => books.breaks("quiet", lineOf(fields, text));
  return { debug: () => {}, info: (fields, text) => books.note(lineOf(fields, text)), warn: loud, error: loud };
}
