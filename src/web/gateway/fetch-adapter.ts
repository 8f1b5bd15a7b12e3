/** Serves a gateway as a function from `Request` to `Response`. */
import { whenAborted } from "../../base/async/abort.js";
import { BodyBuffer } from "./body.js";
import type { Incoming, ResponseStream } from "./exchange.js";
import { Rejection } from "./rejection.js";
import type { RoutesSource } from "./routes-source.js";
import { unavailableAnswer } from "./routes.js";

const QUEUE_BYTES = 65_536;
const encoder = new TextEncoder();

export async function serveFetch(source: RoutesSource, request: Request): Promise<Response> {
  const routes = await source.current();
  const incoming: Incoming = { request, readBody: (bytesMax, signal) => readBody(request, bytesMax, signal) };
  const { status, headers, body } = (await routes?.answer(incoming)) ?? unavailableAnswer();
  const isStream = typeof body === "object" && body !== null;
  return new Response(isStream ? toReadable(body, request.signal) : body, { status, headers });
}

async function readBody(request: Request, bytesMax: number, signal: AbortSignal): Promise<string> {
  const buffer = new BodyBuffer(bytesMax, request);
  if (request.bodyUsed)
    throw new Rejection("INTERNAL", {
      why: "the request's body was read before the gateway got it; pass the request unread, or a clone",
    });
  const reader = (request.body as ReadableStream<Uint8Array> | null)?.getReader();
  if (reader === undefined) return "";
  // Cancelling the body would make some servers close the connection before the answer.
  const forget = whenAborted(signal, () => reader.releaseLock());
  try {
    for (let read = await reader.read(); !read.done; read = await reader.read()) buffer.add(read.value);
    return buffer.text();
  } finally {
    forget();
    reader.releaseLock();
  }
}

function toReadable(stream: ResponseStream, gone: AbortSignal): ReadableStream<Uint8Array> {
  let isCancelled = false;
  const start = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
    const hasRoom = (): boolean => (controller.desiredSize ?? 0) > 0;
    stream.open({
      mustEnd: false,
      write: (text) => {
        if (isCancelled) return false;
        controller.enqueue(encoder.encode(text));
        return hasRoom();
      },
      end: () => {
        if (isCancelled) return;
        if (hasRoom()) controller.close();
        else controller.error(new Error("the browser does not read its stream"));
      },
    });
    whenAborted(gone, () => stream.close());
  };
  const cancel = (): void => {
    isCancelled = true;
    stream.close();
  };
  const strategy = new ByteLengthQueuingStrategy({ highWaterMark: QUEUE_BYTES });
  return new ReadableStream<Uint8Array>({ start, pull: () => stream.drained(), cancel }, strategy);
}
