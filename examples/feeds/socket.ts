// The only I/O of a venue: a WebSocket, as an actor that lives as long as the state that invokes it.
import { fromCallback } from "xstate";
import { WebSocket } from "ws";

export const socket = fromCallback<{ type: "subscribe"; symbols: string[] }, string>(({ input, sendBack, receive }) => {
  const ws = new WebSocket(input);
  ws.on("open", () => sendBack({ type: "opened" }));
  ws.on("error", () => {}); // "close" follows
  ws.on("close", () => sendBack({ type: "closed" }));
  ws.on("message", (data: Buffer) => {
    try {
      sendBack(JSON.parse(data.toString()));
    } catch {
      ws.terminate();
    }
  });
  receive(({ symbols }) => ws.send(JSON.stringify(symbols)));
  return () => ws.terminate();
});
