/**
 * Keeps the library's own I/O out of the application's traces. Tracers patch `pg`, so each poll and heartbeat would be a
 * span, in the trace of whichever request happened to start its loop.
 *
 * UT1. The work leaves its caller's asynchronous context, and with it the active span of any tracer.
 * UT2. OpenTelemetry is told to suppress spans, also in a program that does not use `openTelemetryTraces`.
 * UT3. The suppression ends with the work. A socket keeps the context in which it was opened, and a user's pool lends
 *      that socket to the user next.
 */
import { runDetached } from "./async-context.js";

/** Where all copies of `@opentelemetry/api` 1.x find the registered SDK. That package is optional, so it is not imported. */
const OPENTELEMETRY: unique symbol = Symbol.for("opentelemetry.js.api.1");
/** The key that `suppressTracing` of `@opentelemetry/core` sets. */
const SUPPRESS_TRACING = Symbol.for("OpenTelemetry SDK Context Key SUPPRESS_TRACING");

interface TraceContext {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): TraceContext;
  deleteValue(key: symbol): TraceContext;
}

interface ContextManager {
  active(): TraceContext;
  with<Result>(context: TraceContext, work: () => Result): Result;
}

/** Calls `work` at once, outside every trace. */
export function untraced<Result>(work: () => Promise<Result>): Promise<Result> {
  const manager = (globalThis as { [OPENTELEMETRY]?: { context?: ContextManager } })[OPENTELEMETRY]?.context;
  return runDetached(manager === undefined ? work : () => suppressSpans(manager, work)); // UT1
}

async function suppressSpans<Result>(manager: ContextManager, work: () => Promise<Result>): Promise<Result> {
  let isRunning = true;
  const context = suppressedWhile(() => isRunning, manager.active());
  try {
    return await manager.with(context, work); // UT2
  } finally {
    isRunning = false; // UT3
  }
}

function suppressedWhile(isRunning: () => boolean, base: TraceContext): TraceContext {
  return {
    getValue: (key) => (key === SUPPRESS_TRACING && isRunning() ? true : base.getValue(key)),
    setValue: (key, value) => suppressedWhile(isRunning, base.setValue(key, value)),
    deleteValue: (key) => suppressedWhile(isRunning, base.deleteValue(key)),
  };
}
