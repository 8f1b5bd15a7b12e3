// 500 devices report 80,000 readings during an outage. A reading may be rejected, delayed or given up. Exits with 0 if the devices live.
import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { actorKind, liveKind, sendToActor, startApp } from "fractal-tree/app";
import { createMachine } from "xstate";

const meter = actorKind("meter", createMachine({ on: { reading: {} } }));
const forward = sendToActor(
  meter,
  ({ context }) => context.id,
  ({ event }) => event,
  { create: {} },
);
const device = liveKind(
  "device",
  createMachine({ context: ({ input }) => input, on: { reading: { actions: forward } } }),
);
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const app = await startApp({ name: "grid", storage: process.argv[2], actors: [meter], logger });
const devices = await Promise.all(
  Array.from({ length: 500 }, (_, n) => app.live.of(device).start(`d-${n}`, { id: `d-${n}` })),
);
process.send("ready");
await once(process, "message");
for (let round = 1; round <= 160; round++) {
  const sent = Promise.allSettled(devices.map(async (each) => each.send({ type: "reading", watts: round })));
  if ((await Promise.race([sent, sleep(10_000, "held back")])) === "held back") break;
  await sleep(5);
  console.log(`${round * devices.length} readings`);
}
assert.equal((await app.live.of(device).get("d-0"))?.status, "active");
process.exit(0);
