/** A random group, handlers that use all that a stream can do and misbehave as planned, and what they must never see. */
import { CONVERGENCE_TYPES } from "../../../machines/workstreams/requests.js";
import { codeOf } from "../../../src/base/mishaps.js";
import type { GroupOptions, RunningWorkstream, WorkstreamHandler } from "../../../src/services.js";
import { clientOf } from "../../../src/coordination/client/client.js";
import { unlessAborted } from "../../../src/base/async/abort.js";
import { blockConvergence, silenceStream } from "../../../src/testing/index.js";
import { type Leaf, pick, type Stage } from "../../coordination/simulation/stage.js";

const SEATS = 3;
const STEPS = 2;

export interface Role {
  readonly id: string;
  readonly dependencies: readonly string[];
  /** `greedy` ones take a file and seats in any order, and so may deadlock. */
  readonly flaw: "none" | "throws" | "silent" | "blocks" | "greedy";
  /** How many attempts have the flaw. */
  readonly attempts: number;
  /** Attempts that threw. */
  thrown: number;
  /** The last step whose saving was confirmed. */
  saved: number;
}

/** A handler at work. */
interface Actor {
  readonly stream: RunningWorkstream<unknown, number>;
  readonly leaf: Leaf;
  /** Whether it may believe that nobody else has what it has. */
  readonly isSure: () => boolean;
  seats: number;
  file: "read" | "write" | null;
}

/** What a handler returns. */
export interface Outcome {
  readonly token: number;
  readonly dependencies: Readonly<Record<string, unknown>>;
}

export class Workload {
  readonly roles: readonly Role[];
  readonly options;
  attempts = 0;
  readonly #stage: Stage;
  readonly #actors = new Set<Actor>();
  readonly #begun: { readonly id: string; readonly leaf: Leaf; readonly signal: AbortSignal }[] = [];

  constructor(stage: Stage) {
    const { random } = stage;
    const ids = ["a", "b", "c", "d"].slice(0, pick(random, 2, 3, 3, 4));
    this.#stage = stage;
    this.roles = ids.map((id, place) => ({
      id,
      dependencies: ids.slice(0, place).filter(() => random() < 0.25),
      flaw: pick(random, "none", "none", "throws", "throws", "silent", "blocks", "greedy", "greedy"),
      attempts: pick(random, 1, 1, 2),
      thrown: 0,
      saved: 0,
    }));
    this.options = {
      streams: this.roles.map(({ id, dependencies }) => ({ id, dependencies })),
      convergence: pick(random, ...CONVERGENCE_TYPES),
      retriesMax: pick(random, 0, 1, 2),
      fallback: pick(random, "sequential", "sequential", "fail"),
      // Nobody waits for those that block if they are all that have no dependents, or take the last slots of both workers.
      requireProgress:
        this.roles.every((role) => role.flaw === "blocks" || this.#isNeeded(role)) ||
        this.roles.filter(({ flaw }) => flaw === "blocks").length >= 2,
      resources: { seats: SEATS },
      checkpointIntervalMs: 1_000,
      timeoutMs: 4_000,
      heartbeatIntervalMs: 2_000,
      graceMs: 2_000,
      retryDelayMs: 100,
    } satisfies GroupOptions;
  }

  handlersAt(leaf: Leaf): Readonly<Record<string, WorkstreamHandler>> {
    const handlerOf = (role: Role): WorkstreamHandler => {
      const handler = (stream: Actor["stream"]) => this.#attempt(leaf, role, stream);
      if (role.flaw === "silent") return silenceStream(handler, role);
      return role.flaw === "blocks" ? blockConvergence(handler, role) : handler;
    };
    const noted =
      (handler: WorkstreamHandler): WorkstreamHandler =>
      (stream) => {
        this.#begun.push({ id: stream.id, leaf, signal: stream.signal });
        return handler(stream);
      };
    return Object.fromEntries(this.roles.map((role) => [role.id, noted(handlerOf(role))]));
  }

  /** How many attempts of the stream died with their process before they ended or were told to. */
  killsOf(stream: string): number {
    return this.#begun.filter(({ id, leaf, signal }) => id === stream && !leaf.host.isAlive && !signal.aborted).length;
  }

  async #attempt(leaf: Leaf, role: Role, stream: Actor["stream"]): Promise<Outcome> {
    const lease = await clientOf(leaf.node).lease();
    const actor: Actor = {
      stream,
      leaf,
      isSure: () => leaf.host.isAlive && lease.state !== "lost",
      seats: 0,
      file: null,
    };
    this.attempts++;
    this.#stage.note(`${role.id} begins attempt ${stream.attempt} at ${leaf.name} after step ${stream.partial ?? 0}`);
    this.#actors.add(actor);
    this.#check();
    if ((stream.partial ?? 0) < role.saved)
      this.#stage.breaks(`${role.id} has lost step ${role.saved}, which was saved`);
    try {
      await this.#work(actor, role);
      return { token: stream.token, dependencies: stream.dependencies };
    } catch (error) {
      if (codeOf(error) !== "" && !stream.signal.aborted) this.#stage.breaks(`${role.id}: ${String(error)}`);
      // It takes a while to stop, and has what it holds until then.
      await leaf.pause(this.#stage.random() * 300);
      throw error;
    } finally {
      this.#actors.delete(actor);
    }
  }

  async #work(actor: Actor, role: Role): Promise<void> {
    const [{ stream }, { random }] = [actor, this.#stage];
    const unheard = new Set(stream.partial === undefined ? role.dependencies : []);
    while (unheard.size > 0) unheard.delete((await stream.receive()).from ?? "");
    const isFlawed = stream.attempt <= role.attempts;
    for (let step = (stream.partial ?? 0) + 1; step <= STEPS; step++) {
      await this.#step(actor, isFlawed && role.flaw === "greedy" ? 2 : 1);
      if (isFlawed && role.flaw === "throws" && random() < 0.6) throw new Error(`mistake ${++role.thrown}`);
      if (!(await stream.checkpoint(step))) await stream.save(step);
      role.saved = Math.max(role.saved, step);
    }
    if (this.#isNeeded(role)) await stream.broadcast("done", { isDurable: true });
  }

  #isNeeded({ id }: Role): boolean {
    return this.roles.some(({ dependencies }) => dependencies.includes(id));
  }

  async #step(actor: Actor, takes: number): Promise<void> {
    const { random } = this.#stage;
    const order = pick(random, ["seats", "file"], ["file", "seats"]).slice(0, takes);
    const grants = [];
    for (const what of order) {
      grants.push(await (what === "seats" ? this.#takeSeats(actor) : this.#takeFile(actor)));
      this.#check();
      await unlessAborted(actor.leaf.pause(random() * 1_500), actor.stream.signal);
      await this.#sign(actor);
    }
    [actor.seats, actor.file] = [0, null];
    await Promise.all(grants.map((grant) => grant.release()));
  }

  /** Writes the attempt's token under the stream's id, as the first thing after a pause, in which its process may have stood still. */
  async #sign({ stream, isSure }: Actor): Promise<void> {
    // In this order: to ask the lease would abort the signal.
    const [writing, wasSure] = [stream.state.set(stream.id, stream.token), isSure()];
    await writing;
    if (!wasSure) this.#stage.breaks(`${stream.id} has written shared state after it lost its lease`);
  }

  async #takeSeats(actor: Actor) {
    const { random } = this.#stage;
    const grant = await actor.stream.request(
      { seats: pick(random, 2, 3) },
      { atLeast: { seats: pick(random, 1, 2, 2) } },
    );
    actor.seats = grant.amounts["seats"] ?? 0;
    return grant;
  }

  async #takeFile(actor: Actor) {
    const mode = pick<"read" | "write">(this.#stage.random, "read", "write", "write");
    const lock = await actor.stream.lockFile("/file", { mode });
    actor.file = mode;
    return lock;
  }

  /** Whenever somebody gains something. */
  #check(): void {
    const sure = [...this.#actors].filter((actor) => actor.isSure());
    const files = sure.flatMap(({ file }) => file ?? []);
    if (new Set(sure.map(({ stream }) => stream.id)).size < sure.length)
      this.#stage.breaks("a stream runs twice at a time");
    if (sure.reduce((sum, { seats }) => sum + seats, 0) > SEATS)
      this.#stage.breaks("more seats are held than there are");
    if (files.includes("write") && files.length > 1) this.#stage.breaks("a writer does not have its file alone");
  }
}
