/**
 * Signs of life for a watcher that has borrowed a `memoryTransport` through a port. The nodes on that transport send none,
 * because a watcher in their own thread sees that they run. One in another thread would take their silence for their end.
 */
import type { Clock, Timer } from "../../base/time/clock.js";
import { encodeFrame } from "../protocol/codec.js";
import { upSubject } from "../protocol/subjects.js";
import { PLAIN_VERSION } from "../protocol/versions.js";
import { localPaths, runsLocally } from "./thread-nodes.js";
import type { MessageListener, Subscription, Transport } from "./transport.js";

const INTERVAL_MS = 1_000;
/** More signs at once could fill the port's window, so a large subtree gets them in slices. */
const SLICE_SIGNS = 500;
const SLICE_MS = 100;

/** Returns null unless the pattern is one with which a watcher hears a path or a subtree of such a transport. */
export function signsFor(
  pattern: string,
  transport: Transport,
  clock: Clock,
  listener: MessageListener,
): Subscription | null {
  const prefix = upSubject(transport, "");
  if (transport.locals === undefined || !pattern.startsWith(prefix) || pattern.endsWith("*")) return null;
  const watched = pattern.slice(prefix.length);
  const header = { version: PLAIN_VERSION, session: "", ack: 0, broadcastAck: 0, credit: 0 };
  const sign = new Uint8Array(encodeFrame({ ...header, messages: [{ kind: "ack.frame", seq: 0 }] }));
  let due: string[] = [];
  let timer: Timer;
  const send = (): void => {
    if (due.length === 0) due = pathsOf(watched, transport);
    for (const path of due.splice(0, SLICE_SIGNS)) if (runsLocally(transport, path)) listener(sign, prefix + path);
    timer = clock.setTimeout(send, due.length === 0 ? INTERVAL_MS : SLICE_MS);
  };
  send();
  return { unsubscribe: () => clock.clearTimeout(timer) };
}

function pathsOf(watched: string, transport: Transport): string[] {
  if (!watched.endsWith(".>")) return [watched];
  const above = watched.slice(0, -1);
  return localPaths(transport).filter((path) => path.startsWith(above));
}
