/** Serves a gateway on `node:http`, and so on Express and Fastify. It writes streams straight to the socket. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Server } from "node:net";
import { finished } from "node:stream";
import { whenAborted } from "../../base/async/abort.js";
import { serverOf } from "../../base/http-requests.js";
import { propertyOf } from "../../base/mishaps.js";
import { BodyBuffer } from "./body.js";
import type { Answer, ResponseStream, Sink } from "./exchange.js";
import { Rejection } from "./rejection.js";
import type { RoutesSource } from "./routes-source.js";
import { errorAnswer, routeOf, type Routes, unavailableAnswer } from "./routes.js";

/** Express sets `originalUrl`. `body` is set if a framework has read the body. */
type NodeRequest = IncomingMessage & { readonly originalUrl?: string; readonly body?: unknown };

/** How long the last bytes of an ended stream may wait for a browser that does not read them. */
const FLUSH_MS = 1_000;

export function serveNode(
  source: RoutesSource,
  incoming: NodeRequest,
  response: ServerResponse,
  next?: () => void,
): void {
  const url = incoming.originalUrl ?? incoming.url ?? "";
  if (typeof next === "function" && routeOf(source.settings, url.split("?", 1)[0] ?? "") === null) next();
  else void serve(source, incoming, url, response);
}

async function serve(
  source: RoutesSource,
  incoming: NodeRequest,
  url: string,
  response: ServerResponse,
): Promise<void> {
  const [routes, server] = await Promise.all([source.current(), serverOf(incoming)]);
  const answer = routes === null ? unavailableAnswer() : await answerTo(routes, incoming, url);
  try {
    respond(answer, response, server, routes?.isClosed !== false || server?.listening === false);
  } catch (thrown) {
    // Such as a middleware that has answered meanwhile.
    routes?.reporter.reject(thrown, "responding");
    if (typeof answer.body === "object") answer.body?.close();
    response.destroy();
  }
}

async function answerTo(routes: Routes, incoming: NodeRequest, url: string): Promise<Answer> {
  const request = toRequest(incoming, url);
  if (request === null) return errorAnswer(new Rejection("BAD_REQUEST"));
  return await routes.answer({
    request,
    readBody: async (bytesMax, signal) => await readBody(incoming, new BodyBuffer(bytesMax, request), signal),
  });
}

/** The request that `authenticate` gets. It has no body. Returns null if the method, the host or a header is invalid. */
function toRequest({ method = "GET", headers, socket }: NodeRequest, url: string): Request | null {
  try {
    const host = headers.host ?? String(headers[":authority"] ?? "localhost");
    const { origin } = new URL(`${propertyOf(socket, "encrypted") === true ? "https" : "http"}://${host}`);
    const fields = Object.entries(headers).filter(([name]) => !name.startsWith(":"));
    const entries = fields.map(([name, value]): [string, string] => [name, String(value)]);
    return url.startsWith("/") ? new Request(origin + url, { method, headers: entries }) : null;
  } catch {
    return null;
  }
}

async function readBody(incoming: NodeRequest, buffer: BodyBuffer, signal: AbortSignal): Promise<string> {
  if (incoming.readableEnded) buffer.add(bytesOf(incoming.body));
  else await collect(incoming, buffer, signal);
  return buffer.text();
}

function bytesOf(body: unknown): Uint8Array {
  if (body instanceof Uint8Array) return body;
  if (body === undefined)
    throw new Rejection("INTERNAL", {
      why: "the body has been read, but request.body is not set; mount the gateway before the middleware that reads it",
    });
  try {
    return Buffer.from(typeof body === "string" ? body : JSON.stringify(body));
  } catch {
    throw new Rejection("BAD_REQUEST", { why: "the body is nested too deeply" });
  }
}

/** The rest of a rejected body is discarded. Closing the connection instead could lose the answer. */
function collect(incoming: NodeRequest, buffer: BodyBuffer, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = (error?: unknown): void => {
      incoming.off("data", add);
      stopWaiting();
      if (error) reject(error);
      else resolve();
    };
    const add = (piece: Uint8Array): void => {
      try {
        buffer.add(piece);
      } catch (thrown) {
        end(thrown);
      }
    };
    const stopWaiting = finished(incoming.on("data", add), end);
    whenAborted(signal, () => end(signal.reason));
  });
}

function respond(
  { status, headers, body }: Answer,
  response: ServerResponse,
  server: Server | null,
  isClosed: boolean,
): void {
  const isStream = typeof body === "object" && body !== null;
  // A connection that is kept alive would hold up the server's `close`, and bring the browser back to this replica.
  const isLast = response.req.httpVersionMajor === 1 && (isClosed || (isStream && !body.isPoll));
  response.writeHead(status, isLast ? { ...headers, connection: "close" } : headers);
  if (isStream) pipe(body, response, server);
  else response.end(body ?? "");
}

function pipe(stream: ResponseStream, response: ServerResponse, server: Server | null): void {
  response.on("drain", () => stream.drained());
  response.once("close", () => stream.close());
  stream.open(sinkOf(response, server));
  if (response.destroyed || response.req.socket.destroyed) stream.close();
}

function sinkOf(response: ServerResponse, server: Server | null): Sink {
  return {
    /** A server emits no event when its `close` is called. A pipelined response gets none when its socket closes. */
    get mustEnd() {
      return server?.listening === false || response.req.socket.destroyed;
    },
    write: (text) => !response.writableEnded && response.write(text),
    end: () => {
      if (response.destroyed) return;
      const timer = setTimeout(() => response.destroy(), FLUSH_MS).unref();
      response.end(() => clearTimeout(timer));
    },
  };
}
