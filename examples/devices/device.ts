// A simulated charger: `npx tsx examples/devices/device.ts ID URL…`. When its connection ends, it tries the next URL.
import { WebSocket } from "ws";
import type { Frame, Start } from "./charger.js";

const [id, ...urls] = process.argv.slice(2);
if (urls.length === 0) throw new Error("give the charger's id, and the URL of each replica");

let order: Start | null = null;
let wh = 0;

function open(attempt: number): WebSocket {
  const url = `${urls[attempt % urls.length]}/${id}`;
  return new WebSocket(url)
    .on("open", () => console.log(`connected to ${url}`))
    .on("message", (data: Buffer) => {
      order = JSON.parse(data.toString()) as Start;
      wh = 0;
    })
    .on("error", (error) => console.log(`${url}: ${error.message}`))
    .on("close", () => setTimeout(() => (socket = open(attempt + 1)), 500));
}

function nextFrame(): Frame {
  if (order === null) return { type: "heartbeat" };
  const { session } = order;
  wh = Math.min(wh + 100, order.wh);
  if (wh < order.wh) return { type: "meter", session, wh };
  order = null;
  return { type: "finished", session, wh };
}

let socket = open(0);
setInterval(() => {
  if (socket.readyState === WebSocket.OPEN) socket.send(JSON.stringify(nextFrame()));
}, 250);
