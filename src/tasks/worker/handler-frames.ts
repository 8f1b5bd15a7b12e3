/**
 * Gives each running handler a stack frame with a name of its own, so that an asynchronous stack trace says which handler
 * waits for a promise. `AsyncLocalStorage` could say that too, but would slow every promise of the process.
 */

export interface HandlerFrame {
  /** No other running handler of the process has it. */
  readonly name: string;
  /** Returns the handler's value. A promise is awaited in a function with that name. */
  readonly around: (value: unknown) => unknown;
}

/** Naming a function is slow, so frames are used again. */
const unused: HandlerFrame[] = [];
let count = 0;

/** Returns a frame for one handler. Call `releaseFrame` when that has ended. */
export function takeFrame(): HandlerFrame {
  return unused.pop() ?? createFrame(`task handler ${(count += 1)}`);
}

export function releaseFrame(frame: HandlerFrame): void {
  unused.push(frame);
}

function createFrame(name: string): HandlerFrame {
  // oxlint-disable-next-line unicorn/consistent-function-scoping -- each copy gets a name of its own
  const awaitIt = async (promise: Promise<unknown>): Promise<unknown> => await promise;
  Object.defineProperty(awaitIt, "name", { value: name });
  return { name, around: (value) => (value instanceof Promise ? awaitIt(value) : value) };
}
