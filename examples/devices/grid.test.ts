// Chargers and sessions in virtual time. Run it with `npx tsx --test examples/devices/grid.test.ts`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { testApp } from "fractal-tree/testing";
import { charger, type Frame, SILENCE_MS } from "./charger.js";
import { ABANDONED_MS, session } from "./session.js";

const quiet = { debug() {}, info() {}, warn() {}, error() {} };
const grid = { name: "grid", actors: [session], logger: quiet };
const socket = { send() {} };
const received = (frame: Frame) => ({ type: "received", text: JSON.stringify(frame) }) as const;

await test("a session continues on a new connection, and is billed", async () => {
  await using app = await testApp(grid);
  const [chargers, sessions] = [app.live.of(charger), app.actors.of(session)];
  const written: string[] = [];
  const first = await chargers.start("cp-1", { socket: { send: (text) => void written.push(text) } });
  await sessions.create("s-1", { id: "s-1", charger: "cp-1", wh: 5_000 });
  await sessions.until("s-1", "charging");
  assert.deepEqual(written, ['{"type":"start","session":"s-1","wh":5000}']);

  const second = await chargers.start("cp-1", { socket });
  assert.equal(await first.ended, "replaced");
  await second.send(received({ type: "finished", session: "s-1", wh: 5_000 }));
  assert.equal((await sessions.until("s-1", "billed")).context.cents, 200);
});

await test("a silent charger is disconnected, and billed by its last reading", async () => {
  await using app = await testApp(grid);
  const [chargers, sessions] = [app.live.of(charger), app.actors.of(session)];
  const here = await chargers.start("cp-1", { socket });
  await sessions.create("s-1", { id: "s-1", charger: "cp-1", wh: 5_000 });
  await sessions.until("s-1", "charging");
  await here.send(received({ type: "meter", session: "s-1", wh: 1_000 }));
  await app.pass(SILENCE_MS - 1);
  await here.send(received({ type: "heartbeat" }));
  await app.pass(SILENCE_MS - 1);
  assert.deepEqual((await chargers.get("cp-1"))?.value, { online: "charging" });

  await app.pass(ABANDONED_MS);
  assert.equal(await here.ended, "done");
  assert.equal((await sessions.get("s-1"))?.context.cents, 40);
});

await test("a bad frame ends only its own connection", async () => {
  await using app = await testApp(grid);
  const [chargers, sessions] = [app.live.of(charger), app.actors.of(session)];
  await chargers.start("cp-1", { socket });
  const broken = await chargers.start("cp-2", { socket });
  await assert.rejects(broken.send({ type: "received", text: "{" }), { code: "ACTOR_STEP_FAILED" });
  assert.equal(await broken.ended, "failed");
  assert.equal((await chargers.count()).total, 1);

  await sessions.create("s-1", { id: "s-1", charger: "cp-2", wh: 5_000 });
  await app.pass(0);
  assert.equal((await sessions.get("s-1"))?.value, "offline");
});
