/** A group of workstreams, for whoever opens it or looks at it. The handle keeps nothing: the group goes on without it. */
import type {
  Contention,
  GroupEvent,
  GroupStatus,
  Letter,
  OpenedGroup,
  WorkstreamStatus,
} from "../../../machines/workstreams/requests.js";
import { hasResult, isLost } from "../../../machines/workstreams/workstream.js";
import { ConvergenceFailedError, RequestRefusedError } from "../../errors.js";
import { flag, known, record } from "../../option-checks.js";
import { text } from "../client/request-checks.js";
import { stores } from "../store/store.js";
import { tasks } from "../tasks/tasks.js";
import { count, toLetter, toStreamWishes, type WorkstreamOptions } from "./group-options.js";
import { type Line, propose } from "./line.js";
import type { SendOptions } from "./running-workstream.js";
import { type SharedState, StateInStore } from "./shared-state.js";
import { deadlineOf } from "../../async/deadline.js";
import { SerialQueue } from "../../async/serial-queue.js";
import { unlessAborted } from "../../async/abort.js";
import { type WorkstreamWaitOptions } from "./waiting.js";

type ByStream<Value> = Readonly<Record<string, Value>>;

/** What has come together so far. */
export interface Convergence<Result = unknown> {
  /** Counts the group's convergences from 1. A slow reader gets several as one. */
  readonly number: number;
  /** The streams that have converged since this loop's last turn. */
  readonly merged: readonly string[];
  /** Of all streams that have converged. */
  readonly results: ByStream<Result>;
  /** What the others have saved last. */
  readonly partials: ByStream<unknown>;
  /** The others: each with its state, since when, and why. */
  readonly missing: readonly WorkstreamStatus[];
}

interface EventsOptions extends WorkstreamWaitOptions {
  /** Goes on after the event with this number. @default 0 */
  readonly after?: number;
  /** Follows the group to its end. @default false */
  readonly isLive?: boolean;
}

/** All methods throw RequestRefusedError (`UNKNOWN_GROUP`) once the group is removed, and NodeEndedError. */
export interface WorkstreamGroup<Result = unknown> extends AsyncIterable<Convergence<Result>> {
  readonly name: string;
  /** False if a group of this name was there: this is that one. */
  readonly isNew: boolean;
  readonly state: SharedState;
  /**
   * Adds streams, all or none; each starts as soon as its dependencies have results. To register the same again does nothing.
   *
   * @throws RequestRefusedError (`CYCLIC_DEPENDENCIES`, `UNKNOWN_DEPENDENCY`, `STREAM_EXISTS`, `TOO_MANY_STREAMS`, `GROUP_ENDED`, `REGISTRATION_OFF`)
   */
  register(...streams: readonly WorkstreamOptions[]): Promise<void>;
  /** Waits until all streams have converged, and gives their results by id. A timeout ends the wait, not the group. @throws ConvergenceFailedError, WaitTimeoutError */
  converge(options?: WorkstreamWaitOptions): Promise<ByStream<Result>>;
  /** Each convergence as it happens, until the group has ended; `for await (… of group)` does the same. Throws as `converge` does. */
  convergences(options?: WorkstreamWaitOptions): AsyncIterable<Convergence<Result>>;
  /** As a stream's `send`. @throws LeaseLostError, too: then nobody can say whether it was sent */
  send(to: string, body: unknown, options?: SendOptions): Promise<void>;
  broadcast(body: unknown, options?: SendOptions): Promise<readonly string[]>;
  /** How far its convergence is, and why each stream is where it is. */
  status(): Promise<GroupStatus>;
  /** The streams that have not ended, with their workers and latest heartbeats. */
  activeStreams(): Promise<readonly WorkstreamStatus[]>;
  /** The files and resources that are waited for, with who holds them. */
  contentions(): Promise<readonly Contention[]>;
  /** What has happened in it, oldest first: states of streams, grants, steps of the guardian, convergences. */
  events(options?: EventsOptions): AsyncIterable<GroupEvent>;
  /** Aborts its streams, and resolves when the group has ended. What has converged stays. */
  cancel(reason?: string): Promise<void>;
  /** Forgets an ended group with its results and shared state, and frees its name. @throws RequestRefusedError (`GROUP_RUNNING`) */
  remove(): Promise<void>;
}

export class GroupHandle<Result> implements WorkstreamGroup<Result> {
  readonly name: string;
  readonly isNew: boolean;
  readonly state: SharedState;
  readonly #line: Line;
  readonly #group: string;
  /** A seal must not overtake a registration, nor a message the one before it. */
  readonly #changes = new SerialQueue();

  constructor(line: Line, name: string, { id, isNew, settings }: OpenedGroup) {
    this.name = name;
    this.isNew = isNew;
    this.state = new StateInStore({ store: stores(line.node), group: id, type: settings.state, stream: null });
    this.#line = line;
    this.#group = id;
  }

  async register(...streams: readonly WorkstreamOptions[]): Promise<void> {
    const registration = { group: this.#group, streams: toStreamWishes(streams) };
    await this.#changes.run(() => this.#line.insist("group.register", registration));
  }

  async converge(options: WorkstreamWaitOptions = {}): Promise<ByStream<Result>> {
    let results: ByStream<Result> = {};
    for await (const convergence of this.convergences(options)) ({ results } = convergence);
    return results;
  }

  [Symbol.asyncIterator](): AsyncIterator<Convergence<Result>> {
    return this.convergences();
  }

  async *convergences(options: WorkstreamWaitOptions = {}): AsyncGenerator<Convergence<Result>> {
    const wait = {
      clock: this.#line.node.clock,
      what: `the convergence of ${this.name}`,
      why: () => "its status() tells what it waits for",
    };
    using deadline = deadlineOf(options, wait);
    const [{ signal }, group] = [deadline, this.#group];
    await unlessAborted(
      this.#changes.run(() => this.#line.insist("group.seal", { group })),
      signal,
    );
    for (let last: Convergence<Result> | undefined; ;) {
      const after = last?.number ?? 0;
      await this.#line.untilChanged({ group, counter: "convergences", after }, signal);
      const status = await unlessAborted(this.#line.ask("group.describe", { group }), signal);
      if (status.convergences > after) yield (last = await unlessAborted(this.#gather(status, last?.results), signal));
      if (status.state === "converged") return;
      if (status.state !== "running") throw await unlessAborted(this.#failure(status), signal);
    }
  }

  async send(to: string, body: unknown, options?: SendOptions): Promise<void> {
    await this.#post(toLetter(text("to", to), body, options));
  }

  async broadcast(body: unknown, options?: SendOptions): Promise<readonly string[]> {
    return this.#post(toLetter(null, body, options));
  }

  async status(): Promise<GroupStatus> {
    const status = await this.#line.ask("group.describe", { group: this.#group });
    return { ...status, streams: await Promise.all(status.streams.map((stream) => this.#explain(stream))) };
  }

  async activeStreams(): Promise<readonly WorkstreamStatus[]> {
    return (await this.status()).streams.filter((stream) => !hasResult(stream) && !isLost(stream));
  }

  contentions(): Promise<readonly Contention[]> {
    return this.#line.ask("group.contentions", { group: this.#group });
  }

  async *events(options: EventsOptions = {}): AsyncGenerator<GroupEvent> {
    known("options", record("options", options), ["after", "isLive", "timeoutMs", "signal"]);
    const { after: first = 0, isLive = false, ...wait } = options;
    flag("isLive", isLive);
    using deadline = deadlineOf(wait, { clock: this.#line.node.clock, what: `the end of ${this.name}` });
    for (let after = count("after", first); ;) {
      const place = { group: this.#group, after };
      const { events, hasEnded } = await unlessAborted(this.#line.ask("group.events", place), deadline.signal);
      after = events.at(-1)?.number ?? after;
      if (events.length > 0) yield* events;
      else if (hasEnded || !isLive) return;
      else await this.#line.untilChanged({ ...place, counter: "events" }, deadline.signal);
    }
  }

  async cancel(reason?: string): Promise<void> {
    const group = this.#group;
    await this.#line.insist("group.cancel", { group, reason: reason === undefined ? "" : text("reason", reason) });
    const end = { group, counter: "convergences", after: Number.MAX_SAFE_INTEGER } as const;
    while ((await this.#line.ask("group.describe", { group })).state === "running") {
      await this.#line.untilChanged(end, new AbortController().signal);
    }
  }

  async remove(): Promise<void> {
    await this.#line.insist("group.remove", { group: this.#group });
  }

  #post(letter: Letter): Promise<readonly string[]> {
    return this.#changes.run(async () =>
      propose(await this.#line.lease(), "group.send", { ...letter, group: this.#group }),
    );
  }

  async #gather({ streams, convergences }: GroupStatus, before: ByStream<Result> = {}): Promise<Convergence<Result>> {
    const merged = idsOf(streams, ({ id, state }) => state === "converged" && !Object.hasOwn(before, id));
    const [fresh, partials] = await Promise.all([
      this.#line.read(this.#group, "result", merged),
      this.#partials(streams),
    ]);
    const missing = streams.filter(({ state }) => state !== "converged");
    return { number: convergences, merged, results: { ...before, ...(fresh as ByStream<Result>) }, partials, missing };
  }

  async #failure(status: GroupStatus): Promise<Error> {
    const results = await this.#line.read(this.#group, "result", idsOf(status.streams, hasResult));
    return new ConvergenceFailedError(status, { results, partials: await this.#partials(status.streams) });
  }

  #partials(streams: readonly WorkstreamStatus[]): Promise<ByStream<unknown>> {
    return this.#line.read(
      this.#group,
      "partial",
      idsOf(streams, ({ hasPartial }) => hasPartial),
    );
  }

  /** The board knows why a task waits, once it has the task. */
  async #explain(stream: WorkstreamStatus): Promise<WorkstreamStatus> {
    if (stream.state !== "queued" || stream.task === null) return stream;
    try {
      return { ...stream, explanation: (await tasks(this.#line.node).explain(stream.task)).explanation };
    } catch (error) {
      if (error instanceof RequestRefusedError) return stream;
      throw error;
    }
  }
}

function idsOf(
  streams: readonly WorkstreamStatus[],
  isWanted: (stream: WorkstreamStatus) => boolean,
): readonly string[] {
  return streams.filter(isWanted).map(({ id }) => id);
}
