import type { PayloadPieces } from "./payload-pieces.js";

/** A handler's result that is encoded already. Its bytes are sent as they are. */
export class EncodedResult {
  readonly bytes: Uint8Array | PayloadPieces;

  constructor(bytes: Uint8Array | PayloadPieces) {
    this.bytes = bytes;
  }
}
