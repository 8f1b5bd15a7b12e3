/** Copies one output stream of a program to this process's, and keeps its end for readiness and failure reports. */
import type { Socket } from "node:net";
import { StringDecoder } from "node:string_decoder";
import { stripVTControlCharacters } from "node:util";
import type { StandardStream } from "../base/stream-handles.js";
import type { EnvironmentSecrets } from "./environment-secrets.js";
import { LineCopier } from "./line-copier.js";

/** How much earlier output is kept, in characters. */
const KEPT_LENGTH = 8_192;
/** How much more is kept, so that a secret is recognized by a beginning that lies before the last lines. */
const CONTEXT_LENGTH = 8_192;
const LAST_LINES = 10;

export class ProgramOutput {
  readonly #closed: Promise<void>;
  readonly #copier: LineCopier;
  readonly #source: Socket;
  readonly #secrets: EnvironmentSecrets;
  #text = "";
  #isCut = false;
  #awaited: { readonly pattern: RegExp; readonly resolve: () => void } | null = null;

  constructor(source: Socket, target: StandardStream, secrets: EnvironmentSecrets) {
    this.#source = source;
    this.#secrets = secrets;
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

  /** The last lines, without colours and secrets. */
  get lastLines(): string {
    // Text that was cut may begin with the end of a secret, which cannot be recognized.
    const from = this.#isCut ? this.#secrets.lengthMax : 0;
    const masked = this.#secrets.mask(stripVTControlCharacters(this.#text), from);
    return linesOf(masked.slice(-KEPT_LENGTH).trimEnd()).slice(-LAST_LINES).join("\n");
  }

  /** A daemon that has left the program's group may hold the stream open, and must not keep this process alive. */
  release(): void {
    if (!this.#source.destroyed) this.#source.unref?.();
  }

  #note(text: string): void {
    this.#keep(text);
    if (this.#awaited === null) return;
    const { pattern, resolve } = this.#awaited;
    const recent = this.#text.slice(-KEPT_LENGTH - text.length);
    // Unlike `test`, `search` keeps no position in a global pattern.
    if (![recent, ...linesOf(recent)].some((part) => part.search(pattern) >= 0)) return;
    this.#awaited = null;
    resolve();
  }

  /** A cut copies the text, so it waits until twice as much is there. */
  #keep(text: string): void {
    const length = KEPT_LENGTH + CONTEXT_LENGTH + this.#secrets.lengthMax;
    if (this.#text.length > 2 * length) {
      this.#text = this.#text.slice(-length);
      this.#isCut = true;
    }
    this.#text += text;
  }
}

function linesOf(text: string): string[] {
  return stripVTControlCharacters(text).split(/\r\n|\r|\n/);
}
