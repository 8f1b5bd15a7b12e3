/** A chat application behind a gateway on a real HTTP server, for the tests of the gateway and its client. */
import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";
import { assign, emit, fromCallback, setup } from "xstate";
import { z } from "zod";
import { actorKind, type App, startApp } from "../../../src/app.js";
import { type ActorClientOptions, type ChunkPosition, connectActors, type RemoteActor } from "../../../src/browser.js";
import { eventParser } from "../../../src/web/browser/event-parser.js";
import type { Frame, KindTypes } from "../../../src/web/browser/wire.js";
import { type ActorAccess, actorGateway, type ActorGatewayOptions, expose } from "../../../src/gateway.js";

export interface User {
  readonly id: string;
}

type ChatEvent =
  | { type: "note"; value: unknown; by: string }
  | { type: "ask" | "end" | "ring" | "crash" | "close" | "refund" };

type Spoken = { type: "token"; text: string } | { type: "thought"; text: string };

/** The `emit` of each running answer, by the actor's id. */
const speakers = new Map<string, (event: Spoken) => void>();

const machine = setup({
  types: {
    input: {} as { id: string },
    context: {} as { id: string; notes: unknown[]; by: string; secret: string },
    events: {} as ChatEvent,
    emitted: {} as { type: "rang"; times: number } | { type: "audit"; text: string },
    tags: {} as "busy",
  },
  actors: {
    answer: fromCallback<{ type: string }, string, Spoken>(({ input, emit: speak }) => {
      speakers.set(input, speak);
      return () => void speakers.delete(input);
    }),
  },
}).createMachine({
  context: ({ input }) => ({ id: input.id, notes: [], by: "", secret: "HIDDEN" }),
  on: {
    note: { actions: assign(({ context, event }) => ({ notes: [...context.notes, event.value], by: event.by })) },
    ring: { actions: [emit({ type: "audit", text: "HIDDEN" }), emit({ type: "rang", times: 1 })] },
    crash: {
      actions: assign(() => {
        throw new Error("HIDDEN");
      }),
    },
    close: ".closed",
  },
  initial: "idle",
  states: {
    idle: { on: { ask: "answering" } },
    answering: {
      tags: ["busy"],
      invoke: { src: "answer", input: ({ context }) => context.id },
      on: { end: "idle" },
      initial: "typing",
      states: { typing: {} },
    },
    closed: { type: "final" },
  },
  output: () => "HIDDEN",
});

export const chat = actorKind("chat", machine);

type Allow = (access: ActorAccess<User>) => boolean | Promise<boolean>;
type Options = Partial<Omit<ActorGatewayOptions<User>, "kinds">> & { readonly allow?: Allow };

/** A user's token is the user's id. By default, users may use their own ids and those under `all/`. */
export function chatGateway(app: App, { allow, ...options }: Options = {}) {
  const gateway = actorGateway(app, {
    authenticate: ({ headers }): User | null =>
      headers.has("authorization") ? { id: headers.get("authorization") ?? "" } : null,
    ...options,
    kinds: [
      expose(chat, {
        allow: allow ?? (({ user, id }: ActorAccess<User>) => id.startsWith(`${user.id}/`) || id.startsWith("all/")),
        input: ({ id }) => ({ id }),
        events: { note: z.object({ value: z.unknown() }), ask: true, end: true, ring: true, crash: true, close: true },
        event: ({ event, user }) => (event.type === "note" ? { ...event, by: user.id } : event),
        context: ({ context }, user) => ({ notes: context.notes, by: context.by, reader: user.id }),
        emits: ["token", "rang"],
      }),
    ],
  });
  onTestFinished(gateway.close);
  return gateway;
}

export type ChatGateway = ReturnType<typeof chatGateway>;

export const logged: { readonly event?: string; readonly err?: Error }[] = [];

export function startChats(): Promise<App> {
  const keep = (fields: object): void => void logged.push(fields);
  const logger = { debug: () => {}, info: () => {}, warn: keep, error: keep };
  return startApp({ name: "helpdesk", storage: "memory", actors: [chat], logger });
}

export async function listen(listener: RequestListener): Promise<{ server: Server; port: number; url: string }> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { server, port, url: `http://127.0.0.1:${port}/actors` };
}

/** Connects to a URL, or straight to a gateway's `fetch`. */
export function connect(to: string | ChatGateway, user: string, options: ActorClientOptions = {}) {
  const client = connectActors<ChatGateway>(typeof to === "string" ? to : "http://localhost/actors", {
    headers: () => ({ authorization: user }),
    ...(typeof to !== "string" && { fetch: (url, init) => to.fetch(new Request(url, init)) }),
    ...options,
  });
  onTestFinished(client.close);
  return client;
}

export function post(gateway: ChatGateway, route: string, body: unknown, headers: object = {}): Promise<Response> {
  return gateway.fetch(
    new Request(`http://localhost/actors/${route}`, {
      method: "POST",
      headers: { authorization: "ann", "content-type": "application/json", ...headers },
      body: typeof body === "string" || body instanceof Uint8Array ? (body as string) : JSON.stringify(body),
    }),
  );
}

/** Such as `403 FORBIDDEN`, or `200`. */
export async function outcomeOf(answer: Response | Promise<Response>): Promise<string> {
  const response = await answer;
  if (response.ok) return String(response.status);
  return `${response.status} ${((await response.json()) as { error: { code: string } }).error.code}`;
}

export async function* framesOf(response: Response): AsyncGenerator<Frame, undefined> {
  const parse = eventParser();
  for await (const bytes of response.body as ReadableStream<Uint8Array>) {
    for (const data of parse(bytes)) yield JSON.parse(data) as Frame;
  }
}

export function tokensOf(ref: Pick<RemoteActor<KindTypes>, "on">): (ChunkPosition & { text: unknown })[] {
  const tokens: (ChunkPosition & { text: unknown })[] = [];
  ref.on("token", (event, position) => tokens.push({ ...position, text: (event as { text?: unknown }).text }));
  return tokens;
}

export function say(id: string, ...texts: readonly string[]): void {
  const speak = speakers.get(id);
  if (speak === undefined) throw new Error(`${id} is not answering`);
  for (const text of texts) speak({ type: text === "HIDDEN" ? "thought" : "token", text });
}
