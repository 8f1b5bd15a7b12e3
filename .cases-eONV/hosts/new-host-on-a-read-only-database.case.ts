// A new host is deployed with the address of a read-only database by mistake: the actors stay available on the healthy host.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { actorKind, actors, postgresActors } from "fractal-tree/actors";
import { hosting } from "fractal-tree/services";
import { createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
// Such a session behaves like one on a standby.
const readOnly = `${connectionString}?options=${encodeURIComponent("-c default_transaction_read_only=on")}`;
const order = actorKind(
  "order",
  createMachine({ initial: "unpaid", states: { unpaid: { on: { pay: "paid" } }, paid: {} } }),
);
const transport = memoryTransport();
const shop = createNode({ path: "shop", transport, ...hosting(memoryLog()) });
const [healthy, mistaken] = [
  createNode({ path: "shop.healthy", transport }),
  createNode({ path: "shop.mistaken", transport }),
];
await Promise.all([shop.start(), healthy.start(), mistaken.start()]);
await actors(healthy).host([order], { state: postgresActors({ connectionString }) });
const orders = actors(shop).of(order);
const ids = Array.from({ length: 40 }, (_, at) => `o-${at}`);
await Promise.all(ids.map((id) => orders.create(id)));

const hosted = await actors(mistaken)
  .host([order], { state: postgresActors({ connectionString: readOnly }), timeoutMs: 10_000 })
  .then(() => "resolved", String);
await sleep(3_000);
const outcomes = await Promise.all(
  ids.map((id) => orders.send(id, { type: "pay" }, { timeoutMs: 35_000 }).then(() => "paid", String)),
);
const failures = outcomes.filter((outcome) => outcome !== "paid");
verdict(failures.length === 0, {
  hosted,
  isReady: mistaken.health.ready,
  failed: `${failures.length} of ${ids.length}`,
  first: failures[0],
});
