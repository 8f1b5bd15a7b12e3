/** A handler's result that is encoded already. Its bytes are sent as they are. */
export class EncodedResult {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}
