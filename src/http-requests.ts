/** What the handlers that users mount in their own HTTP server need to know about a request and its response. */
import type { IncomingMessage } from "node:http";
import { Server } from "node:net";
import { propertyOf } from "./mishaps.js";

/** What is used of a response of `node:http`, Express, or Fastify's `reply.raw`. */
export interface HttpResponse {
  writeHead(status: number, headers: Record<string, string>): unknown;
  end(body: string): unknown;
}

/** Returns the server that has accepted the connection, even if it is closing. Null if a server is only handed its connections. */
export async function serverOf({ socket }: IncomingMessage): Promise<Server | null> {
  const server = propertyOf(socket, "server");
  if (!(server instanceof Server)) return null;
  if (server.listening) return server;
  return await new Promise((resolve) => server.getConnections((_, count) => resolve(count > 0 ? server : null)));
}
