/** `fractal-tree actor` and `machine` against a tree on a real server. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { assign, createMachine, fromPromise } from "xstate";
import { actorKind, actors } from "../../src/actors.js";
import { checkActors } from "../../src/cli/doctor/actors.js";
import { createNode, type Node, type Transport } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { type NatsServer, startNatsServer } from "../support/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { runCli } from "./run-cli.js";

let server: NatsServer;
let transport: Transport;
let shop: Node;
let isBankDown = true;

const machine = createMachine({
  id: "order",
  context: { cents: 0 },
  initial: "unpaid",
  states: {
    unpaid: {
      on: { pay: { target: "paid", actions: assign({ cents: ({ event }) => Number(event["cents"]) }) }, debit: "bank" },
      after: { 86_400_000: "expired" },
    },
    bank: {
      invoke: {
        src: fromPromise(() => (isBankDown ? Promise.reject(new Error("the bank is down")) : Promise.resolve())),
        onDone: "paid",
      },
    },
    paid: {},
    expired: {},
  },
});
const order = actorKind("order", machine, { retry: { maxAttempts: 1 } });
const WAIT = { timeoutMs: PATIENCE_MS };

beforeAll(async () => {
  server = await startNatsServer();
  transport = await connectNats({ servers: server.url, tree: "shop" });
  shop = createNode({ path: "shop", transport, children: [{ id: "till", machine }] });
  await shop.start();
  await shop.until("SYNCHRONIZED", WAIT);
  await actors(shop).host([order]);
});
afterAll(async () => {
  await shop.stop();
  await transport.close();
  await server.stop();
});

async function cli(line: string, code = 0): Promise<string> {
  const env = { NATS_URL: server.url, FRACTAL_TREE_NAME: "shop" };
  const { stdout, stderr } = await runCli([...line.split(" "), "--timeout-ms", String(PATIENCE_MS)], { env, code });
  return code === 0 ? stdout : stderr;
}

test("actor sends an event, counts by state, and lists more than one page", async () => {
  const orders = actors(shop).of(order);
  const ids = Array.from({ length: 203 }, (_, place) => `o-${100 + place}`);
  await Promise.all(ids.map((id) => orders.create(id)));
  expect(await cli('actor send order o-100 pay {"cents":5}')).toContain("its state is paid");
  expect((await orders.get("o-100"))?.context).toEqual({ cents: 5 });
  expect(await cli("actor kinds")).toMatch(/order +1 +203 +0 +0 +paid 1, unpaid 202\n/);
  const listed = JSON.parse(await cli("actor list order --state unpaid --limit 500 --json")) as { id: string }[];
  expect(listed.map(({ id }) => id)).toEqual(ids.slice(1));
});

test("a paused actor is found by doctor, explained and resumed", async () => {
  const orders = actors(shop).of(order);
  await orders.create("stuck");
  await orders.send("stuck", { type: "debit" });
  await orders.until("stuck", ({ status }) => status === "paused", WAIT);
  expect(await checkActors(shop, PATIENCE_MS)).toMatchObject([
    { status: "warn", found: "order: 1 hosts; 1 paused", cure: expect.stringMatching(/: stuck$/) },
  ]);
  expect(await cli("actor explain order stuck")).toMatch(/is paused in the state bank[^]*the bank is down[^]*debit/);
  isBankDown = false;
  expect(await cli("actor resume order stuck")).toBe("order stuck is resumed\n");
  await orders.until("stuck", "paid", WAIT);
  expect(await checkActors(shop, PATIENCE_MS)).toMatchObject([{ status: "ok" }]);
});

test("machine explains a node, sends it an event, and lists it", async () => {
  expect(await cli("machine explain shop.till")).toMatch(/is active in the state unpaid[^]*timer: after .* in unpaid/);
  expect(await cli('machine send shop.till pay {"cents":5}')).toContain("its state is paid");
  expect(await cli("machine list")).toMatch(/shop\.till +order +active +paid/);
});

test("an unknown actor and a missing argument are errors", async () => {
  expect(await cli("actor send order nobody pay", 1)).toContain("there is no order nobody");
  expect(await cli("actor explain order", 2)).toContain("ID is missing");
});
