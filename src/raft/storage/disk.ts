/** The port between a write-ahead log and its one file. One call at a time. */
export interface Disk {
  /** Takes the file for this process alone, and reads it; null if there is none. */
  open(): Promise<Uint8Array | null>;
  /** Cuts the file to so many bytes, and makes these durable. */
  keep(length: number): Promise<void>;
  /** Durable when it resolves. A crash before that may leave any part of the bytes. */
  append(bytes: Uint8Array): Promise<void>;
  /** Durable when it resolves. A crash before that leaves the old file or the new one. */
  replace(parts: Iterable<Uint8Array>): Promise<void>;
  close(): Promise<void>;
}
