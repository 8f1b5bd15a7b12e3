/** The streams of a run, and the judge of their failures. They have dice of their own. */
import { type Commands, streamCall } from "../../../src/index.js";
import { Dice } from "../fleet/dice.js";
import type { Chunk } from "../streams/direction.js";
import { drawStream } from "../streams/plan.js";
import { PlayedStream, type Side, type StreamContext } from "../streams/played-stream.js";
import type { Deployment, DeploymentPort, Process } from "./deployment.js";
import type { Fault } from "./faults.js";
import { CALLERS } from "./setup.js";

interface RecordedStream {
  readonly played: PlayedStream;
  readonly isToPool: boolean;
  readonly madeAtMs: number;
  endedAtMs: number;
  /** It runs at a member with a `concurrency` of one. */
  takesOnlySlot: boolean;
}

/** A stall outlasts the silence that ends a stream. The longest stream still ends within the time of a stop. */
const LIMITS = { slowMs: 2_000, stallMs: 20_000 };
const DEAD_MS = { patient: 10_000, fast: 2_800 };

export class Streams {
  readonly all: RecordedStream[] = [];
  readonly #port: Pick<DeploymentPort, "world" | "setup" | "history">;
  readonly #dice: Dice;

  constructor(seed: number, port: Pick<DeploymentPort, "world" | "setup" | "history">) {
    this.#port = port;
    this.#dice = new Dice(seed + 2 ** 30);
  }

  get haveEnded(): boolean {
    return this.all.every(({ played }) => played.openParts.length === 0);
  }

  commandsOf(self: () => Process): Commands {
    const { all } = this;
    return {
      async *feed(n: number, context: StreamContext) {
        const stream = all[n] as RecordedStream;
        stream.takesOnlySlot = self().kind === "serial" || self().kind === "narrow";
        yield* stream.played.handle(sideOf(self()), context);
      },
    };
  }

  /** Opens streams within the next 40 ms: to the pool, and to the other nodes. */
  burst(count: number, deployment: Deployment): void {
    const { pool, api } = this.#port.setup;
    for (let made = 0; made < count; made++) {
      const caller = deployment.process(this.#dice.pick(CALLERS));
      const path = this.#dice.chance(0.6) ? pool : this.#dice.pick([...deployment.hops, api]);
      caller.host.clock.setTimeout(() => void this.#open(caller, path), 40 * this.#dice.random());
    }
  }

  checkEnds(): void {
    for (const { played } of this.all) played.checkEnd();
  }

  checkFailures(faults: readonly Fault[]): void {
    for (const stream of this.all) {
      const { name, failure, handler } = stream.played;
      if (failure === null || this.#isExcused(stream, faults)) continue;
      this.#port.history.breaks(
        "stream-survives",
        `${name} at ${handler?.name} is ${failure.status}: ${failure.message}`,
      );
    }
  }

  async #open(caller: Process, path: string): Promise<void> {
    if (caller.hasEnded) return;
    const { world, setup, history } = this.#port;
    const n = this.all.length;
    const plan = drawStream(this.#dice, LIMITS);
    const name = `stream ${n} of ${caller.name} to ${path}`;
    const played = new PlayedStream(name, sideOf(caller), plan, (rule, what) => history.breaks(rule, what));
    const stream: RecordedStream = {
      takesOnlySlot: false,
      played,
      isToPool: path === setup.pool,
      madeAtMs: world.clock.now(),
      endedAtMs: Infinity,
    };
    this.all.push(stream);
    history.note(`${name} opens: ${JSON.stringify(plan)}`);
    await played.call((options) => streamCall<Chunk>(caller.endpoint, path, "feed", n, options));
    stream.endedAtMs = world.clock.now();
    history.note(`${name} at ${played.handler?.name} ends: ${played.failure?.message ?? "as planned"}`);
  }

  /**
   * A stream that has not begun may fail as a call does, also by waiting too long behind another stream. One that has
   * begun may fail only for a fault of the network or of its own two processes,
   * or if the nodes between them are away for `deadMs` in all.
   */
  #isExcused({ played, isToPool, madeAtMs, endedAtMs }: RecordedStream, faults: readonly Fault[]): boolean {
    const deadMs = DEAD_MS[this.#port.setup.detection];
    // The tree may need `deadMs` to notice a fault.
    const near = faults.filter(({ atMs, forMs }) => atMs <= endedAtMs && atMs + forMs + deadMs >= madeAtMs);
    if (played.handler === null) {
      const status = played.failure?.status;
      const isBlocked = this.all.some(
        (other) => other.takesOnlySlot && other.madeAtMs < endedAtMs && other.endedAtMs > madeAtMs,
      );
      return near.length > 0 || (isToPool && (status === "notStarted" || (status === "timedOut" && isBlocked)));
    }
    const ends = new Set([played.caller.name, played.handler.name]);
    if (near.some(({ victims }) => victims === "all" || victims.some((name) => ends.has(name)))) return true;
    const atHops = near.filter(({ victims }) => victims !== "all" && victims.some((name) => name.startsWith("shop")));
    return atHops.reduce((sum, { forMs }) => sum + forMs, 0) >= deadMs;
  }
}

function sideOf({ name, host }: Process): Side {
  return { name, clock: host.clock, isAlive: () => host.isAlive };
}
