/** How a handler says what went wrong so that callers can decide by it. */
import { brandClasses } from "../../../base/brand.js";
import { boundedText, flag } from "../../../base/option-checks.js";

export interface HandlerErrorOptions<Details = unknown> extends ErrorOptions {
  /** For people. @default the code */
  readonly message?: string;
  /**
   * What callers may need to decide: any payload, as a result. Details that cannot be sent, or are too large, are left out, and
   * the log of the handler's node says so.
   */
  readonly details?: Details;
  /**
   * Whether the same call may succeed later; the caller decides whether to repeat it. Tasks and workflow steps are retried
   * unless this is given as `false`. @default false for callers
   */
  readonly retryable?: boolean;
}

const CODE_LENGTH_MAX = 64;

/**
 * Thrown by a handler: its code, details and `retryable` arrive at the caller, over however many nodes, as `handlerCode`,
 * `details` and `retryable` of a `CommandError`. Errors of your own classes do the same if they have these properties, with
 * `retryable` true or false.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * throw new HandlerError("OUT_OF_STOCK", { message: "two are left", details: { left: 2 }, retryable: true });
 * ```
 */
export class HandlerError<const Code extends string = string, Details = unknown> extends Error {
  override readonly name: string = "HandlerError";
  readonly code: Code;
  readonly details: Details | undefined;
  readonly retryable: boolean;
  /** True if the error was given `retryable: false`. A task or workflow step that throws it is not retried. */
  declare readonly isFinal?: boolean;

  constructor(code: Code, options: HandlerErrorOptions<Details> = {}) {
    const { message = code, details, retryable = false } = options;
    super(message, "cause" in options ? { cause: options.cause } : undefined);
    this.code = assertCode(code);
    this.details = details;
    this.retryable = flag("retryable", retryable);
    if (options.retryable === false) this.isFinal = true;
  }
}

brandClasses({ HandlerError });

/** @throws InvalidOptionError */
export function assertCode<Code extends string>(code: Code): Code {
  return boundedText("code", code, CODE_LENGTH_MAX);
}
