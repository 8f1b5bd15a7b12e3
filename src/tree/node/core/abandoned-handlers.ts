/**
 * Users' code that ignores its signal: the handlers of tasks and calls, the executors of steps, and the invocations of
 * actors.
 *
 * A handler that outlives its timeout keeps what it holds for `graceMsOf`. Then its owner frees that, and calls
 * `abandonHandler`. The code cannot be killed, so the node lists it until it ends: for `doctor`, for a metric, and for
 * liveness. When a stop hands over the work of a handler that still runs, its owner calls `logLeftBehind`.
 */
import type { NodeCore } from "./core.js";

/** A handler that has outlived its timeout and its grace period, and still runs. */
export interface AbandonedHandler {
  readonly kind: "task" | "step" | "invocation";
  /** The type of the task or step, or the source of the invocation. */
  readonly name: string;
  /** The id of the task, `RUN/STEP`, or the actor's `KIND/ID`. */
  readonly id: string;
}

/** A handler with the actor that waits for its task or step. Only the log shows that actor. */
export interface AwaitedHandler extends AbandonedHandler {
  readonly actor?: { readonly kind: string; readonly id: string } | undefined;
}

/** Names a handler in the log. The handler of a call is only logged, and never listed. */
export type HandlerName = AwaitedHandler | { readonly kind: "call"; readonly name: string; readonly id: string };

const abandoned = new WeakMap<NodeCore, Set<AbandonedHandler>>();

/** Logs the handler and lists it. Call the returned function when the handler ends. */
export function abandonHandler(core: NodeCore, { kind, name, id, actor }: AwaitedHandler): () => void {
  const handler = { kind, name, id };
  const handlers = abandoned.get(core) ?? new Set();
  abandoned.set(core, handlers.add(handler));
  logAbandoned(core, { ...handler, ...(actor && { actor }) });
  return () => void handlers.delete(handler);
}

export function logAbandoned(core: NodeCore, handler: HandlerName): void {
  const whyNot = whyNotLive(core);
  core.log.warn(
    { event: "handler.abandoned", path: core.path, ...handler, abandoned: abandoned.get(core)?.size ?? 0 },
    `${describeHandler(handler)} has outlived its timeout and its grace period, and is abandoned: make it end when its signal aborts${whyNot === "" ? "" : `; ${whyNot}`}`,
  );
}

export function logLeftBehind(core: NodeCore, { kind, name, id, actor }: AwaitedHandler): void {
  const handler = { kind, name, id, ...(actor && { actor }) };
  core.log.warn(
    { event: "handler.leftBehind", path: core.path, ...handler },
    `the stop leaves ${describeHandler(handler)} running, and its result will not count: make it end when its signal aborts`,
  );
}

/** The oldest come first. */
export function abandonedHandlersOf(core: NodeCore): readonly AbandonedHandler[] {
  return Array.from(abandoned.get(core) ?? []);
}

/** Returns why the process should be restarted, or an empty string. */
export function whyNotLive(core: NodeCore): string {
  const count = abandoned.get(core)?.size ?? 0;
  if (count <= core.options.abandonedHandlersMax) return "";
  return `${count} abandoned handlers still run, which is more than abandonedHandlersMax, so the process needs a restart`;
}

export function describeHandler({ kind, name, id }: HandlerName): string {
  return kind === "invocation" ? `the invocation ${name} of actor ${id}` : `the handler of ${kind} ${id} (${name})`;
}
