/** Durable actors with unfinished work: one release writes them, and another one reads and continues them. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { assign, createMachine, fromPromise, sendParent, sendTo, setup } from "xstate";
import type { ActorState } from "../../../src/actors.js";
import { PATIENCE_MS } from "../../support/patience.js";
import type { Release } from "../entry-points.js";
import { TIMER_MS, WAIT } from "../expectations.js";

const ODD_ID = "bestellung-ü-😀";
const DETAILS = { at: new Date(1_700_000_000_000), bytes: new Uint8Array([0, 255]), text: "mark \uFFFF" };

function ledgerKind({ actorKind }: Release) {
  const machine = createMachine({
    context: { entries: 0 },
    on: { book: { actions: assign({ entries: ({ context }) => context.entries + 1 }) } },
  });
  return actorKind("ledger", machine);
}

/** While the sample is written, `charge` never settles. */
function orderKind({ actorKind, sendToActor }: Release, charge: () => Promise<void>) {
  const courier = createMachine({ on: { arrive: { actions: sendParent({ type: "delivered" }) } } });
  const machine = setup({ actors: { charge: fromPromise(charge), courier } }).createMachine({
    version: "1",
    context: DETAILS,
    initial: "unpaid",
    on: {
      book: { actions: sendToActor("ledger", "main", { type: "book" }) },
      stray: { actions: sendToActor("ledger", "missing", { type: "book" }) },
    },
    states: {
      unpaid: {
        tags: "open",
        after: { [TIMER_MS]: "expired" },
        on: { pay: "charging", ship: "shipping", cancel: "cancelled" },
      },
      charging: { invoke: { src: "charge", onDone: "paid" } },
      shipping: {
        invoke: { id: "courier", src: "courier" },
        on: { ring: { actions: sendTo("courier", { type: "arrive" }) }, delivered: "delivered" },
      },
      paid: {},
      delivered: {},
      expired: {},
      cancelled: { type: "final" },
    },
  });
  return actorKind("order", machine, { index: ({ context }) => ({ text: context["text"] as string }) });
}

async function startShop({ createNode, memoryTransport }: Release) {
  const node = createNode({ path: "shop", transport: memoryTransport(), commandTimeoutMs: PATIENCE_MS });
  await node.start();
  return node;
}

export async function writeActors(api: Release, state: ActorState): Promise<void> {
  const { actors } = api;
  await using node = await startShop(api);
  const ledger = ledgerKind(api);
  const order = orderKind(api, () => new Promise(() => {}));
  await actors(node).host([order], { state });
  const ledgerHost = await actors(node).host([ledger], { state });
  const [orders, ledgers] = [actors(node).of(order), actors(node).of(ledger)];
  await ledgers.create("main");
  for (const id of [ODD_ID, "charging", "shipping", "cancelled"]) await orders.create(id);
  await orders.send("charging", { type: "pay" });
  await orders.send("shipping", { type: "ship" });
  await orders.send("cancelled", { type: "cancel" });
  await orders.send("shipping", { type: "book" }, { idempotencyKey: "first" });
  await orders.send("shipping", { type: "stray" });
  await ledgers.until("main", ({ context }) => context["entries"] === 1, WAIT);
  while ((await ledgers.deadLetters()).length === 0) await sleep(20);
  await ledgerHost.stop();
  await orders.send("shipping", { type: "book" }); // stays in the outbox
}

/** Call it when the sample's timer is overdue. Its idempotency key is kept for longer. */
export async function finishActors(api: Release, state: ActorState): Promise<void> {
  const { actors } = api;
  await using node = await startShop(api);
  const ledger = ledgerKind(api);
  const order = orderKind(api, async () => {});
  assert.equal((await actors(node).check([order, ledger], { state })).ok, true);
  await actors(node).host([order, ledger], { state });
  const [orders, ledgers] = [actors(node).of(order), actors(node).of(ledger)];
  assert.deepEqual((await orders.until(ODD_ID, "expired", WAIT)).context, DETAILS);
  await orders.until("charging", "paid", WAIT);
  assert.equal((await orders.send("shipping", { type: "book" }, { idempotencyKey: "first" })).isDuplicate, true);
  await orders.send("shipping", { type: "ring" });
  await orders.until("shipping", "delivered", WAIT);
  await ledgers.until("main", ({ context }) => context["entries"] === 2, WAIT);
  const done = await orders.list({ status: "done", index: { text: DETAILS.text } });
  assert.deepEqual(
    done.map(({ id }) => id),
    ["cancelled"],
  );
  assert.deepEqual(
    (await ledgers.deadLetters()).map(({ to }) => to.id),
    ["missing"],
  );
}
