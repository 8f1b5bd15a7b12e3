/** Parallel work that converges, for whoever is in the tree. */
import { randomBytes } from "node:crypto";
import { availableParallelism, hostname, totalmem } from "node:os";
import {
  type Amounts,
  type AttemptNews,
  type GroupSummary,
  hasWorkspaces,
  type Supply,
} from "../../machines/workstreams/requests.js";
import { waitOptionsOf } from "../base/async/deadline.js";
import { InvalidOptionError } from "../base/errors.js";
import type { Endpoint } from "../node-api/node.js";
import { callable, known, record } from "../base/option-checks.js";
import type { RunningTask } from "../tasks/worker/claimed-task.js";
import { toCapabilities, type WorkOptions } from "../tasks/task-options.js";
import { tasks } from "../tasks/tasks.js";
import { Attempt } from "./attempt.js";
import { Chores, type StreamOfTask, taskTypeOf } from "./chores.js";
import { cancelGroup, cancellationOf, GroupHandle } from "./group.js";
import type { CancelGroupOptions, WorkstreamGroup } from "./group-api.js";
import {
  amounts,
  type GroupOptions,
  KNOWS_PATTERNS,
  resolveGroupOptions,
  shortName,
  toStreamWishes,
} from "./group-options.js";
import { Line, propose, surfaceUnlessOver } from "./line.js";
import type { ContextHandler, WorkstreamHandler } from "./running-workstream.js";
import type { WorkstreamWaitOptions } from "./waiting.js";
import { whenAborted } from "../base/async/abort.js";

export interface WorkstreamWorkOptions extends Pick<WorkOptions, "capabilities" | "metadata"> {
  /** How many streams it runs at a time. Streams that wait for each other's messages need a slot each. @default 16 */
  readonly slots?: number;
  /**
   * What its streams may request, besides or instead of the detected `cpu_cores` and `memory_mb`. All workers with the same host name share
   * what is detected; what a worker names here is its own. @default those that are detected
   */
  readonly resources?: Amounts;
}

export interface WorkstreamWorker extends AsyncDisposable {
  /** Its name on the board of tasks. */
  readonly id: string;
  /** Takes no more streams; resolves when those that it runs have ended. Idempotent. */
  close(wait?: WorkstreamWaitOptions): Promise<void>;
}

export interface Workstreams {
  /**
   * Makes this node run streams whose type has a handler. When it ends or dies they go on elsewhere, from what they have saved.
   *
   * @throws InvalidOptionError, NotHostedError, RequestRefusedError (`TOO_MANY_WORKERS`)
   */
  work(
    handlers: Readonly<Record<string, ContextHandler>>,
    options?: WorkstreamWorkOptions,
    wait?: WorkstreamWaitOptions,
  ): Promise<WorkstreamWorker>;
  /** Makes this node run streams, with handlers whose argument is declared as a `RunningWorkstream<Input, Saved>`. */
  work(
    // A union would leave the argument of an inline handler without a type.
    // oxlint-disable-next-line typescript/unified-signatures
    handlers: Readonly<Record<string, WorkstreamHandler>>,
    options?: WorkstreamWorkOptions,
    wait?: WorkstreamWaitOptions,
  ): Promise<WorkstreamWorker>;
  /**
   * Opens a group of streams that converge together. With the name and options of one that exists it gives that one: a process that was
   * restarted runs the same code and goes on.
   *
   * A name has at most 128 characters. If a workflow step opens the group, use the step's `idempotencyKey` or a hash of
   * it as the name, so that a retry finds the same group. The `streams` must fit into one message.
   *
   * @throws InvalidOptionError, NotHostedError, RequestRefusedError (`GROUP_EXISTS`, `TOO_MANY_GROUPS`, and those of `register`)
   */
  open<Result = unknown>(
    name: string,
    options?: GroupOptions,
    wait?: WorkstreamWaitOptions,
  ): Promise<WorkstreamGroup<Result>>;
  /** A group that anybody has opened. @throws RequestRefusedError (`UNKNOWN_GROUP`) */
  get<Result = unknown>(name: string, wait?: WorkstreamWaitOptions): Promise<WorkstreamGroup<Result>>;
  /** All groups that run or are still kept, oldest first. */
  list(wait?: WorkstreamWaitOptions): Promise<readonly GroupSummary[]>;
  /** Cancels a group by its name, as its own `cancel` does. @throws RequestRefusedError (`UNKNOWN_GROUP`) */
  cancel(name: string, options?: CancelGroupOptions): Promise<void>;
}

const services = new WeakMap<Endpoint, Workstreams>();

/**
 * The workstreams of the tree that a node is in; its root hosts them, see `hosting`.
 *
 * @example
 * ```ts
 * await workstreams(node).work({ unit: async () => 12, integration: async () => 3 });
 * const group = await workstreams(node).open("tests", { streams: [{ id: "unit" }, { id: "integration" }] });
 * console.log(await group.converge()); // { unit: 12, integration: 3 }
 * ```
 */
export function workstreams(node: Endpoint): Workstreams {
  let service = services.get(node);
  if (service === undefined) services.set(node, (service = new WorkstreamsOfNode(new Line(node))));
  return service;
}

class WorkstreamsOfNode implements Workstreams {
  readonly #line: Line;
  readonly #chores: Chores;
  #workers = 0;

  constructor(line: Line) {
    this.#line = line;
    this.#chores = new Chores(line);
  }

  work(
    handlers: Readonly<Record<string, ContextHandler>>,
    options: WorkstreamWorkOptions = {},
    wait?: WorkstreamWaitOptions,
  ): Promise<WorkstreamWorker> {
    return this.#line.within(wait, async (until) => {
      const worker = await this.#startWorker(handlers, options);
      // The caller has given up, and so has no handle to close.
      if (until?.aborted === true) await worker.close().catch(surfaceUnlessOver);
      return worker;
    });
  }

  async #startWorker(
    handlers: Readonly<Record<string, ContextHandler>>,
    options: WorkstreamWorkOptions,
  ): Promise<WorkstreamWorker> {
    known("options", record("options", options), ["capabilities", "metadata", "slots", "resources"]);
    const { resources, slots = 16, ...rest } = options;
    const { node, within } = this.#line;
    const id = `${node.path}/workstreams-${++this.#workers}`;
    // A process that replaces this one has the same path, but resources of its own.
    const ofTasks = this.#toTaskHandlers(handlers, supplyOf(`${id} ${node.boot}`, resources));
    const capabilities = { ...toCapabilities(rest.capabilities ?? {}), ...KNOWS_PATTERNS };
    const worker = await tasks(node).work(ofTasks, { ...rest, id, slots, capabilities, finishOnStop: false });
    const leave = await this.#chores.attend(Object.keys(handlers));
    let closed: Promise<void> | null = null;
    const close = (wait?: WorkstreamWaitOptions): Promise<void> =>
      within(wait, () => (closed ??= worker.close().then(leave)));
    return { id, close, [Symbol.asyncDispose]: () => close() };
  }

  async open<Result>(
    name: string,
    options: GroupOptions = {},
    wait?: WorkstreamWaitOptions,
  ): Promise<WorkstreamGroup<Result>> {
    const settings = resolveGroupOptions(options);
    const streams = options.streams === undefined ? null : toStreamWishes(options.streams, settings);
    const nonce = hasWorkspaces(settings) ? { nonce: randomBytes(8).toString("hex") } : {};
    const hasDefaultRetries = options.retriesMax === undefined;
    const opening = { name: shortName("name", name), settings, streams, hasDefaultRetries, ...nonce };
    const opened = await this.#line.within(wait, (until) => this.#line.insist("group.open", opening, until));
    return new GroupHandle(this.#line, name, opened);
  }

  async get<Result>(name: string, wait?: WorkstreamWaitOptions): Promise<WorkstreamGroup<Result>> {
    const wanted = { name: shortName("name", name) };
    const found = await this.#line.within(wait, (until) => this.#line.ask("group.find", wanted, until));
    return new GroupHandle(this.#line, name, found);
  }

  list(wait?: WorkstreamWaitOptions): Promise<readonly GroupSummary[]> {
    return this.#line.within(wait, (until) => this.#line.ask("group.list", {}, until));
  }

  async cancel(name: string, options: CancelGroupOptions = {}): Promise<void> {
    const cancellation = cancellationOf(options);
    await this.#line.within(waitOptionsOf(options), async (until) => {
      const { id } = await this.#line.ask("group.find", { name: shortName("name", name) }, until);
      await cancelGroup(this.#line, { ...cancellation, group: id }, until);
    });
  }

  #toTaskHandlers(handlers: Readonly<Record<string, ContextHandler>>, supply: Supply) {
    const entries = Object.entries(record("handlers", handlers)).map(([type, handler]) => {
      callable(`handlers.${type}`, handler);
      return [taskTypeOf(type), (task: RunningTask) => this.#run(task, handler, supply)] as const;
    });
    if (entries.length === 0) throw new InvalidOptionError("handlers", handlers, "an object with at least one handler");
    return Object.fromEntries(entries);
  }

  /** The task completes however the attempt ends, unless it was interrupted: then the board has it back. */
  async #run(
    { id: task, token, input, signal, blocked }: RunningTask,
    handler: ContextHandler,
    supply: Supply,
  ): Promise<void> {
    const [line, { group, stream: id }] = [this.#line, input as StreamOfTask];
    const lease = await line.client.lease();
    signal.throwIfAborted();
    const early: AttemptNews[] = [];
    let notify = (news: AttemptNews): void => void early.push(news);
    using _ = line.listen((notice) => ("token" in notice && notice.token === token ? notify(notice) : undefined));
    const briefing = await propose(lease, "stream.begin", { task, token, supply });
    if (briefing === null) return;
    const attempt = new Attempt({ line, lease, group, id, token, briefing, blocked });
    notify = (news) => attempt.notified(news);
    for (const news of early) notify(news);
    whenAborted(signal, () => attempt.abort(signal.reason));
    if ((await attempt.run(handler)) === "stopped") signal.throwIfAborted();
  }
}

/** In a container its limit of memory counts. */
function supplyOf(worker: string, resources: Amounts | undefined): Supply {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  const detected = { cpu_cores: availableParallelism(), memory_mb: Math.floor(memoryBytes / 2 ** 20) };
  const own = resources === undefined ? {} : { own: { name: worker, amounts: amounts("resources", resources) } };
  return { name: hostname(), amounts: detected, ...own };
}
