/**
 * Calls that a handler makes through its context: they follow from the call that it answers.
 *
 * CC1. They end with that call's deadline, and are cancelled with it.
 * CC2. They carry its headers and its correlation id, and count the hops, so that a loop ends (`Dispatch`).
 */
import { abortSignal, delay, record } from "../../../base/option-checks.js";
import type { Meta, Origin } from "../../protocol/messages.js";
import { firstOf } from "../../../base/shared-listeners.js";
import type { NodeCore } from "../core/core.js";
import type { Invocation } from "../handlers/executor.js";
import type { CommandOptions, CommandOutcome, FanOut, FanOutOptions, RequestOptions } from "../options/calls.js";
import type { ContextCalls } from "../options/commands.js";
import { commandOf } from "../options/contract.js";
import type { Caller } from "./caller.js";
import { withoutKey } from "./call-key.js";

type Called = string | { readonly command: string };

/** What may be taken out of the context needs no `this`. */
export class ScopedCalls implements ContextCalls {
  readonly #caller: Caller;
  readonly #core: NodeCore;
  readonly #cause: Invocation;

  constructor(caller: Caller, cause: Invocation) {
    this.#caller = caller;
    this.#core = caller.core;
    this.#cause = cause;
  }

  readonly command = async <Output>(
    target: string,
    called: Called,
    input?: unknown,
    options: CommandOptions = {},
  ): Promise<Output> => {
    const name = commandOf(called);
    return this.#within(options, (within) => this.#caller.command<Output>(target, name, input, within, this.#origin));
  };

  readonly tryCommand = async <Output>(
    target: string,
    called: Called,
    input?: unknown,
    options: CommandOptions = {},
  ): Promise<CommandOutcome<Output>> => {
    const name = commandOf(called);
    return this.#within(options, (within) =>
      this.#caller.tryCommand<Output>(target, name, input, within, this.#origin),
    );
  };

  readonly fanOut = <Output>(
    targets: readonly string[] | "*",
    called: Called,
    input?: unknown,
    options: FanOutOptions = {},
  ): FanOut<Output> => {
    const name = commandOf(called);
    const fanOut = (within: FanOutOptions): FanOut<Output> =>
      this.#caller.fanOut<Output>(targets, name, input, within, this.#origin);
    return this.#within(options, fanOut, ({ outcomes }) => outcomes);
  };

  readonly request = async <Output>(called: Called, input?: unknown, options: RequestOptions = {}): Promise<Output> => {
    const name = commandOf(called);
    return this.#within(options, (within) => this.#caller.request<Output>(name, input, within, this.#origin));
  };

  readonly call = async <Output>(
    path: string,
    called: Called,
    input?: unknown,
    options: CommandOptions = {},
  ): Promise<Output> => {
    const name = commandOf(called);
    return this.#within(options, (within) => this.#caller.call<Output>(path, name, input, within, this.#origin));
  };

  /** Makes a call with what it has from its cause; `endOf` is settled when it is over. */
  #within<Options extends RequestOptions, Result>(
    options: Options,
    make: (within: Options) => Result,
    endOf: (result: Result) => Promise<unknown> = (result) => Promise.resolve(result),
  ): Result {
    const { meta } = this.#cause;
    const leftMs = this.#cause.remainingMs(); // CC1
    const timeoutMs = delay("timeoutMs", options.timeoutMs ?? this.#core.options.commandTimeoutMs);
    const given = options.signal === undefined ? undefined : abortSignal("signal", options.signal);
    const inherited = {
      timeoutMs: Math.max(1, Math.min(timeoutMs, leftMs)),
      ...headersOf(withoutKey(meta), options.meta),
    };
    // A handler that has answered may go on; its signal tells nothing any more.
    const signal = leftMs === 0 ? AbortSignal.abort(tooLate()) : this.#cause.signal;
    if (given === undefined) return make({ ...options, ...inherited, signal });
    const first = firstOf(signal, given);
    try {
      const result = make({ ...options, ...inherited, signal: first.signal });
      endOf(result).then(first.forget, first.forget);
      return result;
    } catch (error) {
      first.forget();
      throw error;
    }
  }

  get #origin(): Origin {
    const { origin, id } = this.#cause;
    return { caller: this.#core.path, correlationId: origin?.correlationId ?? id, hops: (origin?.hops ?? 0) + 1 }; // CC2
  }
}

function tooLate(): DOMException {
  return new DOMException("the deadline of the call that led to this one has passed", "AbortError");
}

/** The call's own win. */
function headersOf(inherited: Meta | null, given: Meta | undefined): { readonly meta?: Meta } {
  if (inherited === null) return given === undefined ? {} : { meta: given };
  return { meta: given === undefined ? inherited : { ...inherited, ...record("meta", given) } };
}
