/** What the writers share: a number behind HTTP, as a database would be. It takes nothing from former holders of the lock. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { guardRequests, TOKEN_HEADER } from "../../../services.js";

export interface Counter extends AsyncDisposable {
  readonly url: string;
  readonly count: number;
}

export async function openCounter(): Promise<Counter> {
  let count = 0;
  const answer = ({ method, url = "" }: IncomingMessage, response: ServerResponse): void => {
    if (method === "PUT") count = Number(url.slice(1));
    response.end(String(count));
  };
  // Reading needs a token, too: whoever has read is not overtaken by who held the lock before.
  const server = createServer(guardRequests({ nameOf: () => "the counter" }, answer));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    get count() {
      return count;
    },
    async [Symbol.asyncDispose]() {
      server.close();
      server.closeAllConnections();
    },
  };
}

/** Null if a later holder was there. */
export async function readCount(url: string, token: number): Promise<number | null> {
  return countOf(await fetch(url, { headers: { [TOKEN_HEADER]: String(token) } }));
}

/** Null if a later holder was there: nothing was written. */
export async function writeCount(url: string, token: number, count: number): Promise<number | null> {
  return countOf(await fetch(`${url}/${count}`, { method: "PUT", headers: { [TOKEN_HEADER]: String(token) } }));
}

async function countOf(response: Response): Promise<number | null> {
  const text = await response.text();
  return response.ok ? Number(text) : null;
}
