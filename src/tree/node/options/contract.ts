/** What a node serves, declared once as a value that both sides import: it gives the caller and the handlers their types. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { InvalidOptionError } from "../../../base/errors.js";
import { known, positiveInteger, record } from "../../../base/option-checks.js";
import { assertCommandName, assertSchema, type HandlerContext } from "./commands.js";
import type { ChunkOf, Operation, ReceivedIn, Signature } from "./operation.js";

type AnySignature = Signature<never, unknown, unknown, never>;

/** The operations of one service, by name. */
export type Contract = Readonly<Record<string, Operation<never, unknown, unknown, never>>>;

/** A handler for each operation of a contract. */
export type ServiceHandlers<Operations extends Contract> = {
  readonly [Name in keyof Operations]: Operations[Name] extends Signature<
    infer _Input,
    infer _Output,
    infer Taken,
    infer Returned
  >
    ? IsStream<Returned> extends true
      ? (input: Taken, context: HandlerContext<ReceivedIn<Returned>>) => AsyncGenerator<ChunkOf<Returned>, void>
      : (input: Taken, context: HandlerContext) => Returned | PromiseLike<Returned>
    : never;
};

/** False for `any` and `never`, which extend every type. */
type IsStream<Returned> = [Returned] extends [Date & AsyncIterable<unknown>]
  ? false
  : [Returned] extends [AsyncIterable<unknown>]
    ? true
    : false;

/**
 * The output of an operation that streams. `received` is for the compiler alone, and has the type of the caller's chunks.
 * It is not exported, so that the declarations of a user's contract spell it out.
 */
type Duplex<Chunk, Received> = AsyncIterable<Chunk> & { readonly received?: readonly [Received] };

type InputOf<Schema> = Schema extends StandardSchemaV1 ? StandardSchemaV1.InferInput<Schema> : never;
type OutputOf<Schema> = Schema extends StandardSchemaV1 ? StandardSchemaV1.InferOutput<Schema> : never;

type Named<Signatures> = {
  readonly [Name in keyof Signatures]: Signatures[Name] extends Signature<
    infer Input,
    infer Output,
    infer Taken,
    infer Returned,
    infer Errors
  >
    ? Operation<Input, Output, Taken, Returned, Errors>
    : never;
};

/** Declares an operation that takes and gives nothing. */
export function operation(): Signature<undefined, undefined>;
/**
 * Declares what an operation takes and gives by types alone: nothing is checked at run time. `Errors` has the codes with which it
 * may fail, each with the type of its details: see `failureOf`.
 *
 * @example
 * ```ts
 * operation<{ sku: string }, { reserved: number }, { OUT_OF_STOCK: { left: number } }>();
 * ```
 */
export function operation<Input, Output, Errors = unknown>(): Signature<Input, Output, Input, Output, Errors>;
/**
 * Declares a stream in both directions by types. `Received` is the type of the caller's chunks.
 *
 * @example
 * ```ts
 * operation<{ language: string }, AsyncIterable<string>, unknown, Uint8Array>();
 * ```
 */
export function operation<Input, Output extends AsyncIterable<unknown>, Errors, Received>(): Signature<
  Input,
  Duplex<ChunkOf<Output>, Received>,
  Input,
  Duplex<ChunkOf<Output>, Received>,
  Errors
>;
/**
 * Declares a stream by schemas. `output` is that of each of the handler's chunks. `received` is that of each of the caller's,
 * or null if the caller sends none.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * operation({ input: z.string(), output: z.string(), received: null });
 * ```
 */
export function operation<
  Input extends StandardSchemaV1,
  Output extends StandardSchemaV1,
  Received extends StandardSchemaV1 | null,
  Errors = unknown,
>(schemas: {
  readonly input: Input;
  readonly output: Output;
  readonly received: Received;
}): Signature<
  InputOf<Input>,
  Duplex<OutputOf<Output>, InputOf<Received>>,
  OutputOf<Input>,
  Duplex<InputOf<Output>, OutputOf<Received>>,
  Errors
>;
/**
 * Declares it by schemas (zod, valibot, arktype, any Standard Schema). Input that does not satisfy its schema is refused as
 * INVALID_INPUT before the handler starts; a result that does not fails the call as INVALID_RESULT. Errors are declared by
 * types here, too, after those of the schemas.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * operation<typeof order, typeof reservation, { OUT_OF_STOCK: { left: number } }>({ input: order, output: reservation });
 * ```
 */
export function operation<Input extends StandardSchemaV1, Output extends StandardSchemaV1, Errors = unknown>(schemas: {
  readonly input: Input;
  readonly output: Output;
}): Signature<
  StandardSchemaV1.InferInput<Input>,
  StandardSchemaV1.InferOutput<Output>,
  StandardSchemaV1.InferOutput<Input>,
  StandardSchemaV1.InferInput<Output>,
  Errors
>;
export function operation(schemas?: {
  readonly input: StandardSchemaV1;
  readonly output: StandardSchemaV1;
  readonly received?: StandardSchemaV1 | null;
}): AnySignature {
  if (schemas === undefined) return { input: null, output: null };
  known("operation", record("operation", schemas), ["input", "output", "received"]);
  const { input, output, received } = schemas;
  assertSchema("operation.input", input);
  assertSchema("operation.output", output);
  if (received === undefined) return { input, output };
  if (received !== null) assertSchema("operation.received", received);
  return { input, output, received };
}

const NAME = /^[A-Za-z][\w-]{0,31}$/;

/**
 * Declares what a service does. Callers and nodes import the same value; a node serves it by `node.serve(contract, handlers)`.
 *
 * `version` counts changes that old callers cannot bear: a call in another version than is served is refused as
 * CONTRACT_MISMATCH, which names both. While callers change over, a node serves both versions.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const orders = contract("orders", 1, { reserve: operation<{ sku: string; qty: number }, { reserved: number }>() });
 * node.serve(orders, { reserve: ({ qty }) => ({ reserved: qty }) });
 * const { reserved } = await node.command("eu", orders.reserve, { sku: "A1", qty: 2 });
 * ```
 */
export function contract<const Signatures extends Readonly<Record<string, AnySignature>>>(
  name: string,
  version: number,
  operations: Signatures,
): Named<Signatures> {
  assertWord("name", name);
  positiveInteger("version", version);
  const entries = Object.entries(record("operations", operations));
  if (entries.length === 0) throw new InvalidOptionError("operations", operations, "at least one operation");
  const named = entries.map(([each, signature]) => {
    assertWord("operations name", each);
    const command = `${name}@${version}.${each}`;
    assertCommandName("name, version and operation", command);
    return [each, Object.freeze({ ...record(`operations.${each}`, signature), command })];
  });
  return Object.freeze(Object.fromEntries(named)) as Named<Signatures>;
}

function assertWord(option: string, word: unknown): void {
  if (typeof word === "string" && NAME.test(word)) return;
  throw new InvalidOptionError(option, word, "a letter, then up to 31 letters, digits, _ or -");
}

/** The name under which an operation travels, or that of a command without a contract. */
export function commandOf(called: string | { readonly command: string }): string {
  return typeof called === "object" && called !== null ? called.command : called;
}

/** What a node serves under one name, as `describe` tells it. */
export interface ServedOperation {
  /** What to call it by: `orders@1.reserve`, or the name of a command without a contract. */
  readonly command: string;
  /** JSON Schema 2020-12 of what it takes and gives; null where no schema offers one. */
  readonly input: object | null;
  readonly output: object | null;
}

/** Every node answers a command of this name with what it serves. */
export const DESCRIBE = "ft.describe";

/** The versions of an operation's contract that are served instead: `orders@2` for `orders@1.reserve`. */
export function otherVersions(command: string, served: Iterable<string>): readonly string[] {
  const [contractName] = command.split("@");
  const versions = Array.from(served, (name) => name.split(".")[0] ?? "");
  const others = versions.filter((each) => each.startsWith(`${contractName}@`) && !command.startsWith(`${each}.`));
  return [...new Set(others)].toSorted();
}

/** The contracts that commands belong to (`orders@1`), and those that belong to none, sorted. */
export function contractsOf(commands: Iterable<string>): readonly string[] {
  return [...new Set(Array.from(commands, (command) => /^[\w-]+@\d+(?=\.)/.exec(command)?.[0] ?? command))].toSorted();
}
