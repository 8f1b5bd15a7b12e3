// A simulated charger: `npx tsx examples/devices/device.ts SITE/ID URL…`. Press Enter to unplug the car.
// It prints each command that it gets. When its connection ends, it tries the next URL.
import { WebSocket } from "ws";
import { type Command, type Frame, LEASE_MS } from "./protocol.js";

const TICK_MS = 500;
const HOURS_PER_TICK = 0.01; // faster than life, so that a bill grows within seconds

const [name, ...urls] = process.argv.slice(2);
if (urls.length === 0) throw new Error("give the charger as SITE/ID, and the URL of each replica");

let car: { session: string; wh: number; isPlugged: boolean } | null = null;
let grant = { watts: 0, untilMs: 0 };

function obey(command: Command): void {
  console.log(JSON.stringify({ ...command, atMs: Date.now(), wh: car?.wh }));
  if (command.type === "start") car ??= { session: command.session, wh: 0, isPlugged: true };
  if (command.type === "grant") grant = { watts: command.watts, untilMs: command.askedAtMs + LEASE_MS };
  if (command.type === "receipt" && command.session === car?.session) car = null;
}

function nextFrame(): Frame {
  if (car === null) return { type: "heartbeat" };
  const { session, wh, isPlugged } = car;
  return isPlugged ? { type: "meter", session, wh, askedAtMs: Date.now() } : { type: "finished", session, wh };
}

function open(attempt: number): WebSocket {
  const url = `${urls[attempt % urls.length]}/${name}`;
  return new WebSocket(url)
    .on("open", () => console.error(`connected to ${url}`))
    .on("message", (data: Buffer) => obey(JSON.parse(data.toString()) as Command))
    .on("error", (error) => console.error(`${url}: ${error.message}`))
    .on("close", () => setTimeout(() => (socket = open(attempt + 1)), 500));
}

let socket = open(0);
setInterval(() => {
  if (car?.isPlugged && Date.now() < grant.untilMs) car.wh += Math.round(grant.watts * HOURS_PER_TICK);
  if (socket.readyState === WebSocket.OPEN) socket.send(JSON.stringify(nextFrame()));
}, TICK_MS);

process.stdin.on("data", () => {
  if (car !== null) car.isPlugged = false;
});
