/** Connects an application to NATS. */
import type { Transport } from "../tree/transport/transport.js";
import type { Closers } from "./closers.js";
import type { ResolvedAppOptions } from "./options.js";
import { transportErrorLogger } from "./transport-errors.js";
import { untilReachable } from "./waiting.js";

export async function openNats(options: ResolvedAppOptions, closers: Closers, signal: AbortSignal): Promise<Transport> {
  const { name, nats = "" } = options;
  const { connectNats } = await import("../tree/transport/connect-nats.js");
  // The bundle has this module in one file with the import of the NATS client.
  const { isUnreachable } = await import("../tree/transport/first-connection.js");
  const onError = transportErrorLogger(options);
  const given = typeof nats === "string" ? { servers: nats } : nats;
  // An application always waits, within the limits of its start.
  const settings = { onError, ...given, tree: name, waitOnFirstConnect: false };
  const connect = async (): Promise<Transport> => closers.add(await connectNats(settings));
  return untilReachable(connect, isUnreachable, options, signal);
}
