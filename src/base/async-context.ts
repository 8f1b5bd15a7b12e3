/**
 * Keeps one caller's `AsyncLocalStorage` values from the user code that runs for another.
 *
 * A queue, a loop, a timer or a socket inherits the context of the caller that happens to start it. So wherever shared
 * code calls user code, it does so through `runDetached`. Only code that runs for exactly one caller may keep that
 * caller's context. Enter a span inside `runDetached`, because a span is such a value too.
 */
import { type AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { startScopes } from "./start-observer.js";
import { userCodeObserver } from "./user-code-observer.js";
import { userContext } from "./user-context.js";

/** The symbols under which a resource has the values of storages, before Node.js 24 and since. */
const CONTEXT_KEYS: ReadonlySet<string | undefined> = new Set(["kResourceStore", "context_frame"]);

const rootScope = emptyScope();

/** A request may be the first to import the library, and Node.js has no public way to leave every storage. */
function emptyScope(): AsyncResource {
  const scope = new AsyncResource("fractal-tree");
  for (const key of Object.getOwnPropertySymbols(scope)) {
    if (CONTEXT_KEYS.has(key.description)) Reflect.set(scope, key, undefined);
  }
  return scope;
}

/**
 * Before Node.js 24, `enterWith` and `run` write their value into the current resource, so each call needs its own. One
 * that inherits from `rootScope` costs a fifth of a new resource, which would slow commands in one process by 8%.
 */
const inheritedScope = (): AsyncResource => Object.create(rootScope) as AsyncResource;
const constructedScope = (): AsyncResource => copyOf(rootScope);
const newScope = canInherit() ? inheritedScope : constructedScope;

/** False in a runtime whose `AsyncResource` has private fields. */
function canInherit(): boolean {
  try {
    return inheritedScope().runInAsyncScope(() => true);
  } catch {
    return false;
  }
}

/** Runs code in a new context, in which no storage has a value. */
export function runInRootContext<Result>(code: () => Result): Result {
  return newScope().runInAsyncScope(code);
}

/** Runs code without the current values of users' storages. The library's own storages keep theirs. */
export function runDetached<Result>(code: () => Result): Result {
  return runInRootContext(keeping(userContext.tests, keeping(startScopes, keeping(userCodeObserver, code))));
}

/** Runs code in an asynchronous context other than the current one. */
export type ContextRunner = <Result>(code: () => Result) => Result;

/** Returns a function that runs code with the current values of all storages. What one run sets, the next does not see. */
export function captureContext(): ContextRunner {
  const captured = new AsyncResource("fractal-tree");
  return (code) => copyOf(captured).runInAsyncScope(code);
}

/** Binds a callback to the current context, at a fraction of the cost of `AsyncResource.bind`. */
export function boundToContext(callback: () => void): () => void {
  const scope = new AsyncResource("fractal-tree");
  return () => scope.runInAsyncScope(callback);
}

function copyOf(scope: AsyncResource): AsyncResource {
  return scope.runInAsyncScope(() => new AsyncResource("fractal-tree"));
}

function keeping<Store, Result>(storage: AsyncLocalStorage<Store> | undefined, code: () => Result): () => Result {
  const store = storage?.getStore();
  return storage === undefined || store === undefined ? code : withStore(storage, store, code);
}

function withStore<Store, Result>(storage: AsyncLocalStorage<Store>, store: Store, code: () => Result): () => Result {
  return () => storage.run(store, code);
}
