// A flaky exchange on loopback, with a venue at each path. It is only the stage of the example.
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { type WebSocket, WebSocketServer } from "ws";

const TICK_MS = 100;
/** Each connection is dropped after about so many ticks. */
const TICKS_PER_DROP = 200;

export interface Exchange extends Disposable {
  urlOf(venue: string): string;
  /** A venue that is down drops its connections and rejects new ones. */
  setDown(venue: string, isDown: boolean): void;
}

export async function startExchange(): Promise<Exchange> {
  const down = new Set<string>();
  const venues = new Map<WebSocket, string>();
  const verifyClient = ({ req }: { req: { url?: string | undefined } }): boolean => !down.has(req.url ?? "");
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0, verifyClient });
  server.on("connection", (ws, { url = "" }) => {
    venues.set(ws, url);
    ws.on("close", () => venues.delete(ws));
    stream(ws);
  });
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return {
    urlOf: (venue) => `ws://127.0.0.1:${port}/${venue}`,
    setDown(venue, isDown) {
      if (isDown) down.add(`/${venue}`);
      else down.delete(`/${venue}`);
      for (const [ws, path] of venues) if (down.has(path)) ws.terminate();
    },
    [Symbol.dispose]() {
      for (const ws of venues.keys()) ws.terminate();
      server.close();
    },
  };
}

function stream(ws: WebSocket): void {
  let symbols: string[] = [];
  const timer = setInterval(() => {
    if (Math.random() < 1 / TICKS_PER_DROP) return ws.terminate();
    for (const symbol of symbols) ws.send(JSON.stringify({ type: "tick", symbol, price: 100 + Math.random() }));
  }, TICK_MS);
  ws.on("error", () => ws.terminate());
  ws.on("close", () => clearInterval(timer));
  ws.on("message", (data: Buffer) => {
    symbols = JSON.parse(data.toString()) as string[];
    ws.send(JSON.stringify({ type: "subscribed" }));
  });
}
