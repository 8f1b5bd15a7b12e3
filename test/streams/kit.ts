/** Handlers that stream, and what a test needs to see of them. */
import { CommandError, type HandlerContext } from "../../src/index.js";

type Context = HandlerContext<unknown>;

export function source() {
  const seen = { begun: 0, made: 0, ends: [] as string[] };
  async function* tracked(chunks: Iterable<unknown> | AsyncIterable<unknown>, signal: AbortSignal) {
    seen.begun++;
    try {
      for await (const chunk of chunks) {
        seen.made++;
        yield chunk;
      }
    } finally {
      seen.ends.push(signal.aborted ? (signal.reason as Error).message : "returned");
    }
  }
  const commands = {
    async *count(to: number | undefined, { signal }: Context) {
      yield* tracked(numbers(to), signal);
    },
    async *bytes(size: number, { signal }: Context) {
      yield* tracked(
        map(numbers(), () => new Uint8Array(size)),
        signal,
      );
    },
    async *echo(_: unknown, { signal, received }: Context) {
      yield* tracked(received, signal);
    },
    ping: () => "pong",
  };
  return { seen, commands };
}

export function* numbers(to = Infinity): Generator<number> {
  for (let number = 0; number < to; number++) yield number;
}

function* map<From, To>(values: Iterable<From>, change: (value: From) => To): Generator<To> {
  for (const value of values) yield change(value);
}

export async function* streamOf<Chunk>(chunks: Iterable<Chunk>): AsyncGenerator<Chunk> {
  yield* chunks;
}

/** Resolves with the chunks, and then the status and code of a call's error, or the message of another. */
export async function collect(stream: AsyncIterable<unknown>, got: unknown[] = []): Promise<unknown[]> {
  try {
    for await (const chunk of stream) got.push(chunk);
  } catch (error) {
    got.push(error instanceof CommandError ? `${error.status} ${error.code}` : (error as Error).message);
  }
  return got;
}

export const upTo = (count: number): number[] => [...numbers(count)];
