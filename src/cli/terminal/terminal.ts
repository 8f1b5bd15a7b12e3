/** The real terminal of `top`: reads keys, draws frames, and is left as it was found, also at a crash. */
import { emitKeypressEvents, type Interface, type Key } from "node:readline";
import { ENTER_SCREEN, LEAVE_SCREEN, Screen } from "./screen.js";
import type { Top } from "./top.js";

/** Between two frames at least, milliseconds. */
const FRAME_MS = 30;
/** Between two readings of a page that is not followed. */
const REFRESH_MS = 2_000;
/** After this an Escape is a key of its own, and not the beginning of another one. */
const ESCAPE_MS = 50;

export class Terminal implements Disposable {
  readonly #top: Top;
  readonly #screen = new Screen({ colors: process.stdout.hasColors() });
  readonly #refreshing: NodeJS.Timeout;
  #isDrawDue = false;
  #isOpen = true;

  constructor(top: Top) {
    this.#top = top;
    this.#refreshing = setInterval(() => void top.refresh(), REFRESH_MS);
    emitKeypressEvents(process.stdin, { escapeCodeTimeout: ESCAPE_MS } as unknown as Interface);
    // A terminal that has hung up cannot be restored; its SIGHUP ends the command.
    process.stdin.on("error", () => {});
    process.stdin.setRawMode(true).on("keypress", (_: unknown, key: Key) => {
      for (const name of namesOf(key)) top.press(name);
    });
    process.stdout.on("resize", this.#redraw).write(ENTER_SCREEN);
    process.on("exit", this.#close).on("uncaughtExceptionMonitor", this.#close).on("warning", this.#redraw);
    this.draw();
  }

  /** Soon, with whatever changes until then. */
  draw(): void {
    if (this.#isDrawDue) return;
    this.#isDrawDue = true;
    setTimeout(() => {
      this.#isDrawDue = false;
      const output = this.#isOpen ? this.#screen.update(this.#top.frame(process.stdout)) : "";
      if (output !== "") process.stdout.write(output);
    }, FRAME_MS);
  }

  [Symbol.dispose](): void {
    this.#close();
  }

  readonly #redraw = (): void => {
    this.#screen.forget();
    this.draw();
  };

  readonly #close = (): void => {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    clearInterval(this.#refreshing);
    process.stdout.write(LEAVE_SCREEN);
    process.stdin.setRawMode(false).pause();
  };
}

/** A key that follows Escape quickly comes with it as one. */
function namesOf({ sequence = "", name = "", ctrl = false }: Key): readonly string[] {
  if (sequence.length === 2 && sequence.startsWith("\u001B"))
    return ["escape", name === "escape" ? name : sequence.slice(1)];
  if (ctrl) return [`ctrl-${name}`];
  return [/^\P{Cc}$/u.test(sequence) ? sequence : name];
}
