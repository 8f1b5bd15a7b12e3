/**
 * The signal that a handler gets. Node ends the process when a listener at an AbortSignal throws, and it is we who abort this
 * one: what its listeners throw is complained of instead.
 */
import { callListener, type Complain, surface } from "./mishaps.js";

type Hear = (event: Event) => void;
type Listener = Hear | { handleEvent: Hear };

/** What its listeners throw becomes a warning of the process that names `owner`. */
export function guardedController(owner: string): AbortController {
  const controller = new AbortController();
  guardSignal(controller.signal, (thrown) => surface(thrown, `an abort listener of ${owner} failed`));
  return controller;
}

export function guardSignal(signal: AbortSignal, complain: Complain): void {
  const guarded = new WeakMap<Listener, Hear>();
  const guard = (listener: Listener): Hear => {
    const hear: Hear = (event) =>
      typeof listener === "function" ? listener.call(signal, event) : listener.handleEvent(event);
    const known = guarded.get(listener) ?? ((event) => callListener(hear, event, complain));
    guarded.set(listener, known);
    return known;
  };
  const add = signal.addEventListener.bind(signal);
  const remove = signal.removeEventListener.bind(signal);
  signal.addEventListener = (type: string, listener: Listener, options?: Parameters<typeof add>[2]) =>
    add(type, isListener(listener) ? guard(listener) : listener, options);
  signal.removeEventListener = (type: string, listener: Listener, options?: Parameters<typeof remove>[2]) =>
    remove(type, (isListener(listener) ? guarded.get(listener) : undefined) ?? listener, options);
}

function isListener(value: unknown): value is Listener {
  return typeof value === "function" || (typeof value === "object" && value !== null);
}
