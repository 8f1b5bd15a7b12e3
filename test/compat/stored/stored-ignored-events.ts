/** Whether an actor handled or ignored an event, in its history and among its recent events. */
import assert from "node:assert/strict";
import { createMachine } from "xstate";
import type { ActorsOf } from "../../../src/actors.js";
import type { Release } from "../entry-points.js";
import { until } from "../expectations.js";
import { onAppStorages, startShop } from "./stored-app.js";

const CENTURY_MS = 100 * 365 * 86_400_000;

/** The source, the type and `isHandled` of each step of the order. A message has no key, so its receipt is -1 or -2. */
const STEPS = [
  ["create", "xstate.init", undefined],
  ["caller", "pay", true],
  ["caller", "pay", false],
  ["message", "ship", true],
  ["message", "ship", false],
];

async function withActors(api: Release, storage: string, job: (orders: ActorsOf, depots: ActorsOf) => Promise<void>) {
  const states = { unpaid: { on: { pay: "paid" } }, paid: { on: { ship: "sent" } }, sent: { on: { sign: "signed" } } };
  const order = createMachine({ initial: "unpaid", states: { ...states, signed: {} } });
  const depot = createMachine({ on: { pack: { actions: api.sendToActor("order", "o-1", { type: "ship" }) } } });
  const actors = [api.actorKind("order", order, { history: { keepMs: CENTURY_MS } }), api.actorKind("depot", depot)];
  await using app = await startShop(api, storage, { actors });
  await job(app.actors.of("order"), app.actors.of("depot"));
}

async function assertSteps(orders: ActorsOf, expected: typeof STEPS): Promise<void> {
  await until(async () => (await orders.history("o-1")).length >= expected.length);
  const entries = await orders.history("o-1");
  assert.deepEqual(
    entries.map(({ source, event, isHandled }) => [source, event.type, isHandled]),
    expected,
  );
  const { recentEvents } = await orders.explain("o-1");
  assert.deepEqual(
    recentEvents.map(({ source, type, isHandled }) => [source, type, isHandled]),
    expected,
  );
}

async function write(orders: ActorsOf, depots: ActorsOf): Promise<void> {
  await orders.create("o-1");
  await orders.send("o-1", { type: "pay" });
  await orders.send("o-1", { type: "pay" });
  await depots.create("d-1");
  await depots.send("d-1", { type: "pack" });
  await depots.send("d-1", { type: "pack" });
  await assertSteps(orders, STEPS);
}

async function check(orders: ActorsOf, depots: ActorsOf): Promise<void> {
  await assertSteps(orders, STEPS);
  await orders.send("o-1", { type: "sign" });
  await depots.send("d-1", { type: "pack" });
  await assertSteps(orders, [...STEPS, ["caller", "sign", true], ["message", "ship", false]]);
}

/** The keys name the archives in frozen-ignored-events. */
export const IGNORED_EVENT_FORMATS = onAppStorages({
  write: (api, storage) => withActors(api, storage, write),
  check: (api, storage) => withActors(api, storage, check),
});
