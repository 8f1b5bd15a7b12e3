/** Copies one output stream of a program to this process's, and keeps its end for readiness and failure reports. */
import type { Socket } from "node:net";
import { StringDecoder } from "node:string_decoder";
import { stripVTControlCharacters } from "node:util";
import { LineCopier } from "./line-copier.js";
import type { StandardStream } from "./standard-streams.js";

/** How much earlier output is kept, in characters. */
const KEPT_LENGTH = 8_192;
const LAST_LINES = 10;

export class ProgramOutput {
  readonly #closed: Promise<void>;
  readonly #copier: LineCopier;
  readonly #source: Socket;
  #text = "";
  #awaited: { readonly pattern: RegExp; readonly resolve: () => void } | null = null;

  constructor(source: Socket, target: StandardStream) {
    this.#source = source;
    this.#closed = new Promise((resolve) => source.once("close", () => resolve()));
    const decoder = new StringDecoder();
    source.on("error", () => {});
    source.on("data", (chunk: Buffer) => this.#note(decoder.write(chunk)));
    this.#copier = new LineCopier(source, target);
  }

  /** Resolves when all output of the ended program has been read and copied. */
  async readToEnd(): Promise<void> {
    this.#copier.readRemainder();
    await this.#closed;
    await this.#copier.written;
  }

  /** Resolves when the output, or one of its lines, matches. */
  matches(pattern: RegExp): Promise<void> {
    return new Promise((resolve) => {
      this.#awaited = { pattern, resolve };
      this.#note("");
    });
  }

  /** The last lines, without colours. */
  get lastLines(): string {
    return linesOf(this.#text.slice(-KEPT_LENGTH).trimEnd()).slice(-LAST_LINES).join("\n");
  }

  /** A daemon that has left the program's group may hold the stream open, and must not keep this process alive. */
  release(): void {
    if (!this.#source.destroyed) this.#source.unref?.();
  }

  #note(text: string): void {
    this.#text = this.#text.slice(-KEPT_LENGTH) + text;
    if (this.#awaited === null) return;
    const { pattern, resolve } = this.#awaited;
    // Unlike `test`, `search` keeps no position in a global pattern.
    if (![this.#text, ...linesOf(this.#text)].some((part) => part.search(pattern) >= 0)) return;
    this.#awaited = null;
    resolve();
  }
}

function linesOf(text: string): string[] {
  return stripVTControlCharacters(text).split(/\r\n|\r|\n/);
}
