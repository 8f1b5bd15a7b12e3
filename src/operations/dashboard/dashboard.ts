/**
 * The dashboard's HTTP handler. It never looks at the path of a request: page, files and data differ by their query alone, so
 * that it works wherever it is mounted, and whatever a proxy does to the path.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { setInterval as every } from "node:timers/promises";
import { coordinationMachine } from "../../../machines/node/coordination.js";
import { statechartOf } from "../../../machines/state/statechart.js";
import { serverOf } from "../../base/http-requests.js";
import { textOf } from "../../base/mishaps.js";
import type { Endpoint } from "../../node-api/node.js";
import type { ActionName, ReadingName } from "../observe/model.js";
import { Observer } from "../observe/observer.js";
import { known, record, withMethods } from "../../base/option-checks.js";
import { onAbort } from "../../base/shared-listeners.js";
import { streamAction } from "./action-stream.js";
import { Admission, type Visitor } from "./admission.js";
import { EventSink } from "./event-sink.js";
import { sendFile, sendPage } from "./files.js";
import { Refusal } from "./guard.js";
import { jsonBodyOf, parsed, queryOf, secure, sendError, sendJson } from "./http.js";
import { listen, type Listening, type ListenOptions } from "./listen.js";
import type { DashboardOptions } from "./options.js";
import { TreeFeed } from "./tree-feed.js";
import { PULSE_MS, type StreamEvent, type Viewer } from "./wire.js";

/** A request handler for `node:http` and Express. It answers every request that it is given, and never throws. */
export interface Dashboard extends Disposable {
  (request: IncomingMessage, response: ServerResponse): void;
  /** The same handler for Fastify: `app.all("/ops", board.fastify)`. */
  readonly fastify: (
    request: { readonly raw: IncomingMessage; readonly body: unknown },
    reply: { readonly raw: ServerResponse; hijack(): unknown },
  ) => void;
  /** Answers a request for `path` (`/ops` by default). Returns false for any other request, which it leaves alone. */
  readonly serve: (request: IncomingMessage, response: ServerResponse, path?: string) => boolean;
  /** The link to open, with the token, for the URL at which you have mounted the handler. */
  link(url: string): string;
  /** Starts a server of its own, on 127.0.0.1 unless told otherwise. @throws Error when the port is taken */
  listen(options?: ListenOptions): Promise<Listening>;
  /** Ends the streams of open browsers, as closing your server also does. Later requests get 503. Idempotent. */
  close(): void;
}

/**
 * Shows the whole tree of a node or client in a browser. It is read-only and shows no payloads unless the options allow more, and
 * does nothing while nobody looks.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const { url } = await dashboard(node).listen();
 * console.log(url);
 * ```
 */
export function dashboard(endpoint: Endpoint, options: DashboardOptions = {}): Dashboard {
  const routes = new Routes(withMethods("endpoint", endpoint, ["followTree", "call"]), options);
  const handler = (request: IncomingMessage, response: ServerResponse): void =>
    void routes.answer(request, response).catch((error: unknown) => sendError(response, error));
  const fastify: Dashboard["fastify"] = ({ raw, body }, reply) => {
    reply.hijack();
    handler(Object.assign(raw, { body }), reply.raw);
  };
  const serve: Dashboard["serve"] = (request, response, path = "/ops") => {
    if (request.url?.split("?")[0] !== path) return false;
    handler(request, response);
    return true;
  };
  const link = (url: string): string => routes.admission.link(url);
  const close = (): void => routes.closing.abort(new Refusal(503, "the dashboard is closed"));
  const listenAt = async (address: ListenOptions = {}): Promise<Listening> => {
    known("options", record("options", address), ["host", "port"]);
    const server = await listen(handler, address);
    return { ...server, url: link(`${server.url}/`) };
  };
  return Object.assign(handler, { fastify, serve, link, listen: listenAt, close, [Symbol.dispose]: close });
}

/** Each has a compressor and its own copy of what it was told. */
const STREAMS_MAX = 100;
const SERVER_CHECK_MS = 250;

class Routes {
  readonly closing = new AbortController();
  readonly admission: Admission;
  readonly #observer: Observer;
  readonly #feed: TreeFeed;
  #streams = 0;

  constructor(endpoint: Endpoint, options: DashboardOptions) {
    this.admission = new Admission(options);
    this.#observer = new Observer(endpoint, { ...options, signal: this.closing.signal }, () => this.#feed.rows());
    this.#feed = new TreeFeed(this.#observer.source);
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    secure(response);
    this.admission.guard.checkSite(request);
    const { file, follow, read, act, params = "{}" } = queryOf(request);
    const isData = (follow ?? read ?? act) !== undefined;
    checkMethod(response, act === undefined ? ["GET", ...(isData ? [] : ["HEAD"])] : ["POST"]);
    const visitor = isData ? await this.admission.admit(request) : null;
    this.closing.signal.throwIfAborted();
    if (visitor === null) return file === undefined ? sendPage(response) : sendFile(file, response);
    if (act !== undefined) return this.#act(act as ActionName, response, visitor, follow !== undefined);
    if (read === "viewer") return sendJson(response, viewerOf(visitor));
    if (read === undefined) return this.#counted(() => this.#follow(response, visitor));
    return sendJson(
      response,
      await this.#observer.read(read as ReadingName, parsed("params", params) as never, visitor),
    );
  }

  async #act(name: ActionName, response: ServerResponse, visitor: Visitor, isFollowed: boolean): Promise<void> {
    if (!visitor.allowActions.includes(name))
      throw new Refusal(403, `the action '${name}' is not allowed for ${visitor.who}; see the option allowActions`);
    const params = (await jsonBodyOf(response.req)) as never;
    if (!isFollowed) return sendJson(response, await this.#observer.act(name, params, visitor));
    return streamAction(response, (followers) => this.#observer.act(name, params, { ...visitor, ...followers }));
  }

  #counted(stream: () => Promise<void>): Promise<void> {
    if (this.#streams >= STREAMS_MAX)
      throw new Refusal(503, `${STREAMS_MAX} browser tabs are already connected; close some, or run another dashboard`);
    this.#streams += 1;
    return stream().finally(() => (this.#streams -= 1));
  }

  async #follow(response: ServerResponse, visitor: Visitor): Promise<void> {
    const sink = new EventSink(response);
    const send = (event: StreamEvent): Promise<void> => sink.send(event);
    const cut = (): void => void (sink.closed.aborted || response.destroy());
    using _ = { [Symbol.dispose]: onAbort(this.closing.signal, cut) };
    this.#keepAdmitting(response.req, sink.closed).catch(cut);
    untilServerCloses(response.req, sink.closed).then(cut, cut);
    const session = {
      ...viewerOf(visitor),
      root: this.#observer.source.root,
      chart: statechartOf(coordinationMachine),
    };
    try {
      await send({ kind: "session", session });
      for await (const event of this.#feed.events(sink.closed)) await send(event);
    } catch (error) {
      await send({ kind: "problem", message: textOf(error) });
      sink.end();
    }
  }

  /** A stream must not outlive the sign-in that opened it. */
  async #keepAdmitting(request: IncomingMessage, signal: AbortSignal): Promise<void> {
    for await (const _ of every(PULSE_MS, null, { signal })) await this.admission.admit(request);
  }
}

function viewerOf({ who, allowActions: actions, payloads }: Visitor): Viewer {
  return { who, actions, payloads };
}

/** Polls, because a server emits no event when its `close` is called. Rejects when the signal aborts. */
async function untilServerCloses(request: IncomingMessage, signal: AbortSignal): Promise<void> {
  const server = await serverOf(request);
  for await (const _ of every(SERVER_CHECK_MS, null, { signal, ref: false })) if (server?.listening === false) return;
}

function checkMethod(response: ServerResponse, allowed: readonly string[]): void {
  const { method = "" } = response.req;
  if (allowed.includes(method)) return;
  response.setHeader("allow", allowed.join(", "));
  throw new Refusal(405, `the method must be ${allowed.join(" or ")}, got ${method}`);
}
