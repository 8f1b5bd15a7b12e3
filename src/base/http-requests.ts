/** What the handlers that users mount in their own HTTP server need to know about a request. */
import type { IncomingMessage } from "node:http";
import { Server } from "node:net";
import { propertyOf } from "./mishaps.js";

/** Returns the server that has accepted the connection, even if it is closing. Null if a server is only handed its connections. */
export async function serverOf({ socket }: IncomingMessage): Promise<Server | null> {
  const server = propertyOf(socket, "server");
  if (!(server instanceof Server)) return null;
  if (server.listening) return server;
  return await new Promise((resolve) => server.getConnections((_, count) => resolve(count > 0 ? server : null)));
}
