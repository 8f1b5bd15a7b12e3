/** The stored formats of durable actors: how a sample is written into a folder, and how a later release must read it. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { assign, createMachine, fromPromise, sendParent, sendTo, setup } from "xstate";
import { actorKind, actors, type ActorState, logActors, postgresActors, sendToActor } from "../../src/actors.js";
import { createNode, memoryTransport } from "../../src/index.js";
import { raftLog } from "../../src/raft.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/postgres.js";

/** The sample's timer is due after this time, and its idempotency key is kept for longer. */
export const TIMER_MS = 3_600_000;

const WAIT = { timeoutMs: PATIENCE_MS };
const ODD_ID = "bestellung-ü-😀";
const DETAILS = { at: new Date(1_700_000_000_000), bytes: new Uint8Array([0, 255]), text: "mark \uFFFF" };

const ledger = actorKind(
  "ledger",
  createMachine({
    context: { entries: 0 },
    on: { book: { actions: assign({ entries: ({ context }) => context.entries + 1 }) } },
  }),
);

/** While the sample is written, `charge` never settles. */
function orderKind(charge: () => Promise<void>) {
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

async function startShop() {
  const node = createNode({ path: "shop", transport: memoryTransport(), commandTimeoutMs: PATIENCE_MS });
  await node.start();
  return node;
}

async function writeSample(state: ActorState): Promise<void> {
  await using node = await startShop();
  const order = orderKind(() => new Promise(() => {}));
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

/** Call it when the sample's timer is overdue. */
async function checkSample(state: ActorState): Promise<void> {
  await using node = await startShop();
  const order = orderKind(async () => {});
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

export interface ActorFormat {
  write(folder: string): Promise<void>;
  check(folder: string): Promise<void>;
}

async function inRaft(folder: string, job: (state: ActorState) => Promise<void>): Promise<void> {
  await using log = raftLog({ dir: join(folder, "raft"), silenceMs: PATIENCE_MS });
  await using state = logActors(log, { shards: 2 });
  await job(state);
}

async function postgresTool(name: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(join(await findPostgres(), name), args)).stdout;
}

/** The keys name the frozen archives. Actors have the same records on JetStream as in a Raft folder. */
export const ACTOR_FORMATS: Readonly<Record<string, ActorFormat>> = {
  raft: { write: (folder) => inRaft(folder, writeSample), check: (folder) => inRaft(folder, checkSample) },
  postgres: {
    async write(folder) {
      await using server = await startPostgres(await findPostgres());
      await using state = postgresActors({ connectionString: server.connectionString, shards: 2 });
      await writeSample(state);
      const dump = await postgresTool("pg_dump", "--no-owner", "--no-privileges", server.connectionString);
      // Older versions of psql lack these commands and this setting.
      await writeFile(
        join(folder, "dump.sql"),
        dump.replaceAll(/^(?:\\(?:un)?restrict|SET transaction_timeout) .*\n/gm, ""),
      );
    },
    async check(folder) {
      await using server = await startPostgres(await findPostgres());
      await postgresTool(
        "psql",
        "-Xq",
        "-v",
        "ON_ERROR_STOP=1",
        "-f",
        join(folder, "dump.sql"),
        server.connectionString,
      );
      await using state = postgresActors({ connectionString: server.connectionString });
      await checkSample(state);
    },
  },
};
