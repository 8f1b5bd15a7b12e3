/** Tells people what happens, while it happens: sentences with their time, and a letter for each addition. */
import { formatSeconds } from "../../format.js";
import { runInterruptibly } from "../../interruption.js";

const LETTERS_MAX = 60;
const INDENT = " ".repeat(12);

export class Story {
  readonly #write: (text: string) => void;
  readonly #startedAtMs = performance.now();
  /** Of the line that is being written. */
  #letters = 0;

  constructor(write: (text: string) => void) {
    this.#write = write;
  }

  /** Milliseconds since the start. */
  get elapsedMs(): number {
    return Math.round(performance.now() - this.#startedAtMs);
  }

  say(text: string): void {
    this.end();
    this.#write(`${formatSeconds(this.elapsedMs).padStart(9)}   ${text}\n`);
  }

  mark(letter: string): void {
    if (this.#letters === 0) this.#write(INDENT);
    this.#write(letter);
    if (++this.#letters === LETTERS_MAX) this.end();
  }

  /** Ends a line of letters. */
  end(): void {
    if (this.#letters > 0) this.#write("\n");
    this.#letters = 0;
  }
}

/** Plays a demo and prints its result. With `json`, the story goes to stderr. Resolves to the exit code. */
export function narrate<Result extends { readonly ok: boolean }>(
  { json = false }: { readonly json?: boolean | undefined },
  toText: (result: Result) => string,
  play: (story: Story, signal: AbortSignal) => Promise<Result>,
): Promise<number> {
  const story = new Story((text) => (json ? process.stderr : process.stdout).write(text));
  return runInterruptibly(async (signal) => {
    const result = await play(story, signal).finally(() => story.end());
    console.log(json ? JSON.stringify(result) : toText(result));
    return result.ok ? 0 : 1;
  });
}
