/** A payload whose bytes lie in several buffers. A frame is written straight from them, which spares a large one a copy. */
export class PayloadPieces {
  readonly pieces: readonly Uint8Array[];
  readonly length: number;

  constructor(pieces: readonly Uint8Array[]) {
    this.pieces = pieces;
    this.length = pieces.reduce((sum, { length }) => sum + length, 0);
  }

  join(): Uint8Array {
    return Buffer.concat(this.pieces, this.length);
  }
}
