/** Plays the caller and the handler of one stream by its plan, and checks the rules in `rules.ts`. */
import type { Clock, CommandError } from "../../../src/index.js";
import { type Chunk, Direction } from "./direction.js";
import type { StreamPlan } from "./plan.js";
import type { Breaks } from "./rules.js";

/** The process of a caller or a handler. */
export interface Side {
  readonly name: string;
  readonly clock: Clock;
  isAlive(): boolean;
}

export interface StreamContext {
  readonly signal: AbortSignal;
  readonly received: AsyncIterable<unknown>;
}

type Open = (options: { readonly signal?: AbortSignal; readonly send?: AsyncIterable<Chunk> }) => AsyncIterable<Chunk>;

export class PlayedStream {
  readonly name: string;
  readonly caller: Side;
  /** Null until the generator begins. */
  handler: Side | null = null;
  /** The error of the caller's loop, unless the plan has asked for it. */
  failure: CommandError | null = null;
  readonly #plan: StreamPlan;
  readonly #breaks: Breaks;
  readonly #down: Direction;
  readonly #up: Direction | null;
  #isHandling = false;

  constructor(name: string, caller: Side, plan: StreamPlan, breaks: Breaks) {
    this.name = name;
    this.caller = caller;
    this.#plan = plan;
    this.#breaks = breaks;
    this.#down = new Direction(`${name} (down)`, plan.down, breaks);
    this.#up = plan.up && new Direction(`${name} (up)`, plan.up, breaks);
  }

  /** The loops and generators that still run in a living process. */
  get openParts(): readonly string[] {
    const atCaller = { "the caller's loop": this.#down.isReading, "the source of send": this.#up?.isWriting };
    const atHandler = { "the handler": this.#isHandling, "the loop of received": this.#up?.isReading };
    const parts = { ...(this.caller.isAlive() && atCaller), ...(this.handler?.isAlive() === true && atHandler) };
    return Object.entries(parts).flatMap(([part, isOpen]) => (isOpen === true ? [part] : []));
  }

  /** Resolves when the caller's loop has ended, in whatever way. */
  async call(open: Open): Promise<void> {
    const { clock } = this.caller;
    const { ending, abortMs, down } = this.#plan;
    const controller = new AbortController();
    const timer = ending === "abort" || ending === "hang" ? clock.setTimeout(() => controller.abort(), abortMs) : null;
    const options = {
      ...(timer !== null && { signal: controller.signal }),
      ...(this.#up && { send: this.#up.write(clock) }),
    };
    try {
      await this.#down.read(open(options), clock, { breaksOff: ending === "break" });
    } catch (thrown) {
      if (thrown === controller.signal.reason || thrown === this.#up?.failure) return;
      const error = thrown as CommandError;
      if (error.status !== "failed" || !error.message.includes(this.#down.failure.message)) this.failure = error;
      else if (this.#down.readCount < down.chunks)
        this.#breaks("stream-is-whole", `the handler's error has overtaken chunks of ${this.name}`);
    } finally {
      if (timer !== null) clock.clearTimeout(timer);
    }
  }

  async *handle(side: Side, { signal, received }: StreamContext): AsyncGenerator<Chunk, void> {
    if (this.handler !== null) this.#breaks("stream-true-outcome", `${this.name} begins again, at ${side.name}`);
    this.handler = side;
    this.#isHandling = true;
    const reading = this.#up?.read(received as AsyncIterable<Chunk>, side.clock);
    reading?.catch(() => {});
    try {
      yield* this.#down.write(side.clock);
      if (this.#plan.awaitsReceived) await reading;
      if (this.#plan.ending === "hang" && !signal.aborted)
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
    } finally {
      this.#isHandling = false;
    }
  }

  /** Call it when the stream has had time to end. */
  checkEnd(): void {
    for (const part of this.openParts) this.#breaks("stream-ends", `${part} of ${this.name} has not ended`);
    if (this.failure?.status === "notStarted" && this.handler !== null)
      this.#breaks("stream-true-outcome", `${this.name} is notStarted, but began at ${this.handler.name}`);
  }
}
