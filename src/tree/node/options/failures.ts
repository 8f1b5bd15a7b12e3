/** What callers know of a failure of which the operation's contract tells: see `HandlerError` for the handler's side. */
import type { CommandError } from "../../../base/errors.js";
import { codeOf, propertyOf } from "../../../base/mishaps.js";
import type { Callable } from "./operation.js";

/**
 * A code of which the contract does not tell: a handler may throw other errors, too. It is a text like any other, and an enum for
 * the compiler alone, which would not tell the declared codes from just any text.
 */
export declare enum UndeclaredCode {
  Any = "",
}

/** What a handler told of its failure; `code` tells the type of `details` if the contract declares it. */
export type Failure<Errors = unknown> =
  | { [Code in keyof Errors]: Told<Code, Errors[Code]> }[keyof Errors]
  | Told<keyof Errors extends never ? string : UndeclaredCode, unknown>;

interface Told<Code, Details> {
  readonly code: Code;
  readonly details: Details;
  /** The same call may succeed later. */
  readonly retryable: boolean;
}

/** The error of a call; `handlerCode` tells the type of `details` if the contract declares it. */
export type FailedCall<Errors = unknown> = keyof Errors extends never
  ? CommandError
  :
      | {
          [Code in keyof Errors]: CommandError & { readonly handlerCode: Code; readonly details: Errors[Code] };
        }[keyof Errors]
      | (CommandError & { readonly handlerCode: UndeclaredCode | undefined });

/**
 * What the handler of an operation told of its failure, with the types that its contract declares; undefined for anything else, as
 * an error of another call.
 *
 * @example
 * ```ts
 * const reserve = operation<{ sku: string }, { reserved: number }, { OUT_OF_STOCK: { left: number } }>();
 * const orders = contract("orders", 1, { reserve });
 * try {
 *   await node.command("eu", orders.reserve, { sku: "A1" });
 * } catch (error) {
 *   const failure = failureOf(orders.reserve, error);
 *   if (failure?.code !== "OUT_OF_STOCK") throw error;
 *   console.log(`${failure.details.left} are left`);
 * }
 * ```
 */
export function failureOf<Errors>(
  operation: Callable<never, unknown, Errors>,
  error: unknown,
): Failure<Errors> | undefined {
  if (codeOf(error) !== "HANDLER_FAILED" || propertyOf(error, "commandName") !== operation.command) return undefined;
  const { handlerCode, details, retryable } = error as CommandError;
  return handlerCode === undefined ? undefined : ({ code: handlerCode, details, retryable } as Failure<Errors>);
}
