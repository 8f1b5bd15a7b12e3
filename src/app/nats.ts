/** Connects an application to NATS. */
import { codeOf, propertyOf } from "../base/mishaps.js";
import type { Transport } from "../tree/transport/transport.js";
import type { Closers } from "./closers.js";
import type { ResolvedAppOptions } from "./options.js";
import { transportErrorLogger } from "./transport-errors.js";
import { untilReachable } from "./waiting.js";

export async function openNats(options: ResolvedAppOptions, closers: Closers, signal: AbortSignal): Promise<Transport> {
  const { name, nats = "" } = options;
  const { connectNats } = await import("../tree/transport/connect-nats.js");
  const onError = transportErrorLogger(options);
  const given = typeof nats === "string" ? { servers: nats } : nats;
  const connect = async (): Promise<Transport> => closers.add(await connectNats({ onError, ...given, tree: name }));
  return untilReachable(connect, isUnreachable, options, signal);
}

function isUnreachable(error: unknown): boolean {
  const cause = propertyOf(propertyOf(error, "cause"), "name");
  return codeOf(error) === "TRANSPORT_UNAVAILABLE" && (cause === "ConnectionError" || cause === "TimeoutError");
}
