/** The streams of a program. Each is a request in the books, which is answered when the stream ends as it was planned. */
import type { Clock, Commands, Endpoint } from "../../../src/index.js";
import { Dice } from "../fleet/dice.js";
import type { Library } from "../releases/builds.js";
import type { Chunk } from "../streams/direction.js";
import { drawStream } from "../streams/plan.js";
import { PlayedStream, type Side, type StreamContext } from "../streams/played-stream.js";
import type { Books } from "./books.js";
import type { Flow } from "./program.js";

export class Streams {
  readonly #api: Library;
  readonly #books: Books;
  readonly #clock: Clock;
  readonly #dice: Dice;
  readonly #played = new Map<number, PlayedStream>();

  constructor(api: Library, books: Books, clock: Clock, seed: number) {
    this.#api = api;
    this.#books = books;
    this.#clock = clock;
    this.#dice = new Dice(seed + 2 ** 29);
  }

  commandsOf(process: string): Commands {
    const side = this.#sideOf(process);
    const played = this.#played;
    return {
      async *feed(id: number, context: StreamContext) {
        yield* (played.get(id) as PlayedStream).handle(side, context);
      },
    };
  }

  /** Resolves with the id, or with the error that the plan has not asked for. */
  async call(from: Endpoint, process: string, { to, workMs }: Flow, id: number): Promise<unknown> {
    const drawn = drawStream(this.#dice, { slowMs: 2 * workMs, stallMs: 4 * workMs });
    // A handler's failure is logged as an error, with or without a deploy.
    const plan = { ...drawn, down: { ...drawn.down, fails: false } };
    const name = `stream ${id} of ${from.path} to ${to}`;
    const played = new PlayedStream(name, this.#sideOf(process), plan, (rule, what) => this.#books.harm(rule, what));
    this.#played.set(id, played);
    await played.call((options) => this.#api.streamCall<Chunk>(from, to, "feed", id, options));
    return played.failure ?? id;
  }

  /** Call it when everything has had time to end. */
  close(): void {
    for (const played of this.#played.values()) played.checkEnd();
  }

  /** Loops and sources outlive their process here, so that a slow loop still finds out whether a stop has cut its stream. */
  #sideOf(name: string): Side {
    return { name, clock: this.#clock, isAlive: () => true };
  }
}
