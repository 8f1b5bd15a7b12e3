/** One operation of a service, as its callers and its handlers see it. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

/** What an operation takes and gives: as `operation` makes it, before its contract has named it. */
export interface Signature<Input, Output, Taken = Input, Returned = Output, Errors = unknown> {
  readonly input: StandardSchemaV1 | null;
  readonly output: StandardSchemaV1 | null;
  /** Only of a stream that is declared by schemas: that of the caller's chunks, or null for none. */
  readonly received?: StandardSchemaV1 | null;
  /**
   * For the compiler alone: undefined at run time. Where a schema transforms values the handler sees others than the
   * caller: it takes `Taken` and returns `Returned`. `Errors` are the codes with which it may fail, each with its details.
   */
  readonly types?: (input: Input, returned: Returned) => readonly [output: Output, taken: Taken, errors: Errors];
}

/** One operation of a contract: what `command`, `tryCommand`, `fanOut` and `request` take in place of a name. */
export interface Operation<Input, Output, Taken = Input, Returned = Output, Errors = unknown> extends Signature<
  Input,
  Output,
  Taken,
  Returned,
  Errors
> {
  /** The name under which it travels: `orders@1.reserve`. */
  readonly command: string;
}

/** An operation as its callers see it. */
export type Callable<Input, Output, Errors = unknown> = Operation<Input, Output, unknown, never, Errors>;

export type ChunkOf<Output> = Output extends AsyncIterable<infer Chunk> ? Chunk : never;

export type ReceivedIn<Output> = "received" extends keyof Output
  ? NonNullable<Output["received" & keyof Output]> extends readonly [infer Received]
    ? Received
    : unknown
  : unknown;

/** The input of an operation, which is inferred from the operation alone. */
export type Given<Input> = [Input][Input extends unknown ? 0 : never];
