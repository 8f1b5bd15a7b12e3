/** `streamCall` as users see it: its types and its checks. The folder `streams` runs it. */
import { InvalidOptionError } from "../base/errors.js";
import { propertyOf } from "../base/mishaps.js";
import { known, record } from "../base/option-checks.js";
import type { Endpoint } from "../node-api/node.js";
import { runtimeOf } from "../node-api/runtime-of.js";
import { CalledStream } from "../streams/called-stream.js";
import { callerLinks } from "../streams/feature.js";
import { guardSource } from "../streams/send-source.js";
import { StreamLoop } from "../streams/stream-loop.js";
import { prepareCall } from "../tree/node/caller/prepared-call.js";
import type { PathCallOptions } from "../tree/node/options/calls.js";
import { commandOf } from "../tree/node/options/contract.js";
import type { Callable, ChunkOf, Given, ReceivedIn } from "../tree/node/options/operation.js";
import { assertPath } from "../tree/protocol/path.js";
import { STREAM_HEADER } from "../tree/protocol/stream-names.js";

interface StreamCallOptions<Sent = unknown> extends Pick<PathCallOptions, "key" | "onOverload" | "meta"> {
  /** How long the stream may wait for its start, in milliseconds. It then has no deadline. @default the node's `commandTimeoutMs` */
  readonly timeoutMs?: number;
  /** Cancels the stream. The loop then throws the signal's reason. */
  readonly signal?: AbortSignal;
  /**
   * The chunks that the handler reads from `received`. It is read only a little ahead, and closed with the stream. A socket
   * or a server's request stays open for your answer, and its rest is discarded. @default none
   */
  readonly send?: AsyncIterable<Sent>;
}

/**
 * Calls a handler that is an async generator, and yields its chunks once and in order. The call is made when the loop begins.
 * The handler runs only a little ahead of the loop. Leaving the loop aborts the handler's `signal`, and closes its generator.
 *
 * @throws from the loop: CommandError as `call` does, after the chunks that came before; its `status` is `unknown` if the
 * handler's node is lost. Also the signal's reason, the error of `send`, and the errors of `call` for bad input
 * @example
 * ```ts
 * for await (const token of streamCall(node, "shop.models", models.answer, "Why?", { signal })) await write(token);
 * ```
 */
export function streamCall<Input, Output extends AsyncIterable<unknown>>(
  node: Endpoint,
  path: string,
  operation: Callable<Input, Output>,
  input: Given<Input>,
  options?: StreamCallOptions<ReceivedIn<Output>>,
): AsyncGenerator<ChunkOf<Output>, void>;
export function streamCall<Chunk = unknown>(
  node: Endpoint,
  path: string,
  name: string,
  input?: unknown,
  options?: StreamCallOptions,
): AsyncGenerator<Chunk, void>;
export function streamCall(
  node: Endpoint,
  path: string,
  called: string | { readonly command: string },
  input?: unknown,
  options: StreamCallOptions = {},
): AsyncGenerator<unknown, void> {
  guardSource(propertyOf(options, "send"));
  const open = (): CalledStream => {
    const runtime = runtimeOf(node);
    assertPath("path", path);
    known("options", record("options", options), ["timeoutMs", "signal", "key", "onOverload", "meta", "send"]);
    const { send, meta = {}, ...others } = options;
    if (send !== undefined && typeof propertyOf(send, Symbol.asyncIterator as never) !== "function")
      throw new InvalidOptionError("send", undefined, "an async iterable", `got a value of type ${typeof send}`);
    const marked = { ...others, meta: { ...record("meta", meta), [STREAM_HEADER]: "1" } };
    const call = prepareCall(runtime.core, path, commandOf(called), input, marked, null);
    return new CalledStream(callerLinks.need(runtime), { path, call, send, signal: options.signal });
  };
  return new StreamLoop(open, propertyOf(options, "signal") as AbortSignal | undefined);
}
