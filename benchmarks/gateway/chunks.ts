/** The chunks that both the gateway and the bare server send. */
import { setImmediate as nextIteration, setTimeout as sleep } from "node:timers/promises";
import { sharedNowMs } from "../../test/chaos/records.js";

/** Occurs once in each chunk and nowhere else in a stream, so that a reader can count chunks without parsing them. */
export const MARK = "~";

export interface Burst {
  readonly count: number;
  /** With 0, each chunk gets one iteration of the event loop. */
  readonly pauseMs: number;
}

export interface Chunk {
  readonly type: "token";
  readonly text: string;
  readonly atMs: number;
}

/** Returns the whole text. */
export async function produce({ count, pauseMs }: Burst, emit: (chunk: Chunk) => void): Promise<string> {
  const words = Array.from({ length: count }, (_, n) => (n % 3 === 0 ? "the " : "word "));
  for (const word of words) {
    await (pauseMs === 0 ? nextIteration() : sleep(pauseMs));
    emit({ type: "token", text: word + MARK, atMs: sharedNowMs() });
  }
  return words.join("");
}
