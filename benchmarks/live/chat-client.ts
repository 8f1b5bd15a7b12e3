/** A plain WebSocket client for both products, so that the load costs the same. It speaks as much of socket.io as needed. */
import { WebSocket } from "ws";
import type { ChatSettings } from "./chat-process.js";

export interface ChatMessage {
  readonly number: number;
  readonly text: string;
}

export interface ChatClient {
  say(message: ChatMessage): void;
}

interface ClientOptions {
  readonly product: ChatSettings["product"];
  readonly port: number;
  readonly id: number;
  readonly room: number;
  readonly onMessage: (message: ChatMessage) => void;
}

/** How socket.io's packets begin. */
const PACKET = { open: "0", ping: "2", pong: "3", connect: "40", event: "42" } as const;

/** Resolves when the client is in its room. The connection ends with its server. */
export function connectClient({ product, port, id, room, onMessage }: ClientOptions): Promise<ChatClient> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/socket.io/?EIO=4&transport=websocket&id=${id}&room=${room}`);
  const prefix = product === "socket.io" ? PACKET.event : "";
  const say = (message: ChatMessage): void => socket.send(prefix + JSON.stringify(["say", message]));
  return new Promise((resolve, reject) => {
    socket.on("error", reject);
    socket.on("message", (data: Buffer) => {
      const text = data.toString();
      if (text.startsWith(PACKET.open)) return socket.send(PACKET.connect);
      if (text === PACKET.ping) return socket.send(PACKET.pong);
      if (!text.startsWith(prefix)) return;
      const [name, message] = JSON.parse(text.slice(prefix.length)) as readonly [string, ChatMessage];
      if (name === "say") onMessage(message);
      else if (name === "joined") resolve({ say });
    });
  });
}
