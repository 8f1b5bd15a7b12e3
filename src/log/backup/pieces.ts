/** The bytes of a file as a list of pieces, because Node.js reads and hashes at most 2 GiB at once. */
import { createReadStream } from "node:fs";

/** How much of a large file is read or written at a time. */
export const PIECE_BYTES = 4_194_304;

export class Pieces {
  readonly length: number = 0;
  readonly #pieces: readonly Uint8Array[];
  /** The offset at which each piece begins. */
  readonly #offsets: number[] = [];

  constructor(pieces: readonly Uint8Array[]) {
    this.#pieces = pieces;
    for (const piece of pieces) {
      this.#offsets.push(this.length);
      this.length += piece.length;
    }
  }

  /** Yields views of the bytes from `start` to before `end`. */
  *range(start: number = 0, end: number = this.length): Iterable<Uint8Array> {
    for (let place = this.#placeOf(start); place < this.#pieces.length; place++) {
      const offset = this.#offsets[place] as number;
      if (offset >= end) return;
      yield (this.#pieces[place] as Uint8Array).subarray(Math.max(0, start - offset), end - offset);
    }
  }

  /** Finds the last piece that begins at or before `offset`. */
  #placeOf(offset: number): number {
    let place = 0;
    for (let end = this.#offsets.length; end - place > 1;) {
      const middle = (place + end) >> 1;
      if ((this.#offsets[middle] as number) > offset) end = middle;
      else place = middle;
    }
    return place;
  }
}

/** Streams a file or a pipe. */
export function streamFile(file: string): AsyncIterable<Uint8Array> {
  return createReadStream(file, { highWaterMark: PIECE_BYTES });
}

export async function readPieces(file: string): Promise<Pieces> {
  const pieces: Uint8Array[] = [];
  for await (const piece of streamFile(file)) pieces.push(piece);
  return new Pieces(pieces);
}
