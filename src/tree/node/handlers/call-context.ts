/** The context that a handler receives as its second argument. */
import { type Epoch, formatEpoch } from "../../../../machines/node/epoch.js";
import type { Meta } from "../../protocol/messages.js";
import type { Calls } from "../options/calls.js";
import type { ContextCalls, HandlerContext } from "../options/commands.js";
import type { HandlerEnvironment, Invocation } from "./executor.js";

const NOTHING_RECEIVED: AsyncIterable<never> = { async *[Symbol.asyncIterator]() {} };

export function contextOf(invocation: Invocation, environment: HandlerEnvironment): HandlerContext {
  return new Proxy(new CallContext(invocation, environment), COPYABLE);
}

/** A class, because every call gets one; what may be taken out of it is bound when it is asked for. */
class CallContext implements HandlerContext {
  readonly path: string;
  readonly name: string;
  readonly commandId: string;
  readonly meta: Meta | null;
  readonly #epoch: Epoch;
  readonly #invocation: Invocation;
  readonly #environment: HandlerEnvironment;
  /** Made for the first call that the handler makes. */
  #calls: ContextCalls | null = null;

  constructor(invocation: Invocation, environment: HandlerEnvironment) {
    this.path = environment.core.path;
    this.name = invocation.name;
    this.commandId = invocation.id;
    this.#epoch = environment.core.epoch;
    // The nodes of a process share what was broadcast to them.
    this.meta = invocation.meta === null ? null : { ...invocation.meta };
    this.#invocation = invocation;
    this.#environment = environment;
  }

  get caller(): string | null {
    const { origin } = this.#invocation;
    return origin === null ? this.#environment.core.commander : origin.caller;
  }

  get correlationId(): string {
    return this.#invocation.origin?.correlationId ?? this.commandId;
  }

  get command(): Calls["command"] {
    return this.#scoped.command;
  }

  get tryCommand(): Calls["tryCommand"] {
    return this.#scoped.tryCommand;
  }

  get fanOut(): Calls["fanOut"] {
    return this.#scoped.fanOut;
  }

  get request(): Calls["request"] {
    return this.#scoped.request;
  }

  get call(): Calls["call"] {
    return this.#scoped.call;
  }

  get #scoped(): ContextCalls {
    return (this.#calls ??= this.#environment.callsWithin(this.#invocation));
  }

  get epoch(): string {
    return formatEpoch(this.#epoch);
  }

  get signal(): AbortSignal {
    return this.#invocation.signal;
  }

  get received(): AsyncIterable<unknown> {
    return this.#invocation.received ?? NOTHING_RECEIVED;
  }

  get remainingMs(): () => number {
    return () => this.#invocation.remainingMs();
  }

  get progress(): (value: unknown) => void {
    return (value) => this.#invocation.progress(value);
  }
}

const GETTERS = Object.entries(Object.getOwnPropertyDescriptors(CallContext.prototype)).filter(
  ([, each]) => "get" in each,
);

/** Turns the getters of the class into own, enumerable properties. */
function withOwnFields(context: CallContext): CallContext {
  for (const [name, getter] of GETTERS) {
    if (!Object.hasOwn(context, name)) Object.defineProperty(context, name, { ...getter, enumerable: true });
  }
  return context;
}

/**
 * `{ ...context }` copies only own properties. To define them for every call would cost more than the rest of the context, so
 * they are defined when something first lists them.
 */
const COPYABLE: ProxyHandler<CallContext> = {
  get: (context, name): unknown => Reflect.get(context, name),
  ownKeys: (context) => Reflect.ownKeys(withOwnFields(context)),
  preventExtensions: (context) => Reflect.preventExtensions(withOwnFields(context)),
};
