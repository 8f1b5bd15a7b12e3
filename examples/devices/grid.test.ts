// Chargers, sites and sessions in virtual time. Run it with `npx tsx --test examples/devices/grid.test.ts`.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { App } from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import { charger, SILENCE_MS } from "./charger.js";
import { type Command, type Frame, LEASE_MS } from "./protocol.js";
import { ABANDONED_MS, account, REPEAT_MS, session } from "./session.js";
import { sites } from "./site.js";

const quiet = { debug() {}, info() {}, warn() {}, error() {} };
const grid = { name: "grid", actors: [session, account], children: [sites], logger: quiet };
const order = { id: "s-1", charger: "cp-1", account: "ada" };

async function connect(app: App, id: string) {
  const commands: Command[] = [];
  const socket = { send: (text: string) => void commands.push(JSON.parse(text) as Command) };
  const here = await app.live.of(charger).start(id, { id, site: "north", socket });
  const send = (frame: Frame) => here.send({ type: "received", text: JSON.stringify(frame) });
  return { here, commands, send };
}

await test("a site grants power only after the earlier grants for it have expired", async () => {
  await using app = await testApp(grid);
  const chargers = [await connect(app, "cp-1"), await connect(app, "cp-2")];
  async function askAfter(ms: number) {
    await app.pass(ms);
    for (const { send } of chargers) await send({ type: "meter", session: "s-1", wh: 0, askedAtMs: app.nowMs });
    await app.pass(0);
    return chargers.flatMap(({ commands }) => commands.splice(0)).map((grant) => "watts" in grant && grant.watts);
  }
  assert.deepEqual(await askAfter(0), []);
  assert.deepEqual(await askAfter(LEASE_MS), [30_000, 0]);
  assert.deepEqual(await askAfter(LEASE_MS - 1), [15_000, 0]);
  assert.deepEqual(await askAfter(1), [15_000, 15_000]);
});

await test("a lost start and a lost receipt are repeated, and the bill is not", async () => {
  await using app = await testApp(grid);
  await app.actors.of(session).create("s-1", order);
  await app.pass(0);
  const first = await connect(app, "cp-1");
  await app.pass(REPEAT_MS);
  assert.deepEqual(first.commands, [{ type: "start", session: "s-1" }]);
  await first.send({ type: "finished", session: "s-1", wh: 5_000 });
  await app.pass(0);

  const second = await connect(app, "cp-1");
  await second.send({ type: "finished", session: "s-1", wh: 5_000 });
  await app.pass(0);
  assert.deepEqual(second.commands, [{ type: "receipt", session: "s-1", cents: 200 }]);
  assert.equal((await app.actors.of(account).get("ada"))?.context.cents, 200);
});

await test("a silent charger is disconnected, and billed by its last reading", async () => {
  await using app = await testApp(grid);
  const { here, send } = await connect(app, "cp-1");
  await app.actors.of(session).create("s-1", order);
  await send({ type: "meter", session: "s-1", wh: 1_000, askedAtMs: app.nowMs });
  await app.pass(SILENCE_MS - 1);
  await send({ type: "heartbeat" });
  await app.pass(SILENCE_MS - 1);
  assert.equal((await app.live.of(charger).get("cp-1"))?.value, "online");

  await app.pass(ABANDONED_MS);
  assert.equal(await here.ended, "done");
  assert.equal((await app.actors.of(account).get("ada"))?.context.cents, 40);
});
