/** The rules that every stream keeps, whatever happens to its processes. */
export type StreamRule =
  /** Chunks arrive once, intact and in order, in both directions. */
  | "stream-in-order"
  /** A loop that ends without an error has got every chunk, and so has one that gets the handler's error. */
  | "stream-is-whole"
  /** The generator begins at most once, and never for a `notStarted` stream. */
  | "stream-true-outcome"
  /** A source is never more than the window ahead of its loop. */
  | "stream-keeps-window"
  /** In the end, every loop has ended and every generator is closed, unless its process was killed. */
  | "stream-ends";

export type Breaks = (rule: StreamRule, what: string) => void;
