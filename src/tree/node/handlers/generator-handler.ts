/** The core runs no handler that is an async generator. It recognizes one, and hands its calls to a feature. */
import type { HandlerContext } from "../options/commands.js";

/** One call of such a handler, whose input is valid. */
export interface GeneratorHandler {
  run(context: HandlerContext): AsyncIterable<unknown>;
  /** Each resolves with the output of its schema, or rejects. Null without a schema. */
  readonly checkChunk: ((chunk: unknown) => Promise<unknown>) | null;
  readonly checkReceived: ((chunk: unknown) => Promise<unknown>) | null;
}

/** It also holds for a bound function, and for one of another realm. */
export function isAsyncGenerator(run: object): boolean {
  return Reflect.get(run, Symbol.toStringTag) === "AsyncGeneratorFunction";
}
