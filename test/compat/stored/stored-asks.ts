/**
 * Open asks with their timers, a kept `replyTo`, and a question, a reply and a refusal that wait in outboxes. A paused asker
 * holds a reply that has come as a call.
 */
import assert from "node:assert/strict";
import { assign, createMachine } from "xstate";
import type { App } from "../../../src/app.js";
import type { Release } from "../entry-points.js";
import { TIMER_MS, until, WAIT } from "../expectations.js";
import { onAppStorages, startShop } from "./stored-app.js";

const CENTURY_MS = 100 * 365 * 86_400_000;
/** The longest timeout of an ask is 24 days, and frozen data is read on the day when it was written. */
const WEEK_MS = 7 * 86_400_000;

/** Each order asks the account with its own id. */
const ENDS = {
  kept: "approved",
  replied: "approved",
  refused: "ASK_FAILED",
  unasked: "charged",
  overdue: "ASK_TIMED_OUT",
  paused: "by a node",
};

function declare(api: Release, { isBroken }: { readonly isBroken: boolean }) {
  const holder = (answer: string) =>
    createMachine({
      context: { replyTo: "" },
      on: {
        keep: { actions: assign(({ event }) => ({ replyTo: String(Reflect.get(event, "replyTo")) })) },
        charge: { actions: api.reply(({ event }) => Reflect.get(event, "replyTo"), "charged") },
        approve: { actions: api.reply(({ context }) => context.replyTo, answer) },
      },
    });
  const ended = (end: (event: Record<string, never>) => unknown) => ({
    target: "ended",
    actions: assign(({ event }) => ({ end: end(event as never) })),
  });
  const invoke = {
    src: "question",
    input: ({ event }: { readonly event: { readonly input: unknown } }) => event.input,
    onDone: ended((event) => event["output"]),
    onError: ended((event) => event["error"]?.["code"]),
  };
  const stumble = assign(() => (isBroken ? assert.fail("it stumbles") : {}));
  const states = {
    idle: { on: { ask: "asking", askNode: "askingNode" } },
    asking: { invoke },
    askingNode: { invoke: { ...invoke, src: "ofNode" }, after: { 1: { actions: stumble } } },
    ended: {},
  };
  const actors = { question: api.ask("account"), ofNode: api.ask("shop.clerk") };
  const options = { deliveryTimeoutMs: CENTURY_MS, retry: { maxAttempts: 1 } };
  return {
    clerk: { id: "clerk", singleton: true, machine: holder("by a node") },
    account: api.actorKind("account", holder("approved"), options),
    order: api.actorKind("order", createMachine({ initial: "idle", states } as never, { actors }), options),
  };
}

function order(app: App, id: string, type: string, timeoutMs = WEEK_MS): Promise<unknown> {
  const input = { id, event: { type }, create: {}, timeoutMs };
  return app.actors.of("order").send(id, { type: "ask", input }, { create: {} });
}

async function openAsks(api: Release, app: App): Promise<void> {
  for (const id of ["kept", "replied", "refused"]) {
    await order(app, id, "keep");
    await until(async () => Boolean((await app.actors.of("account").get(id))?.context["replyTo"]));
  }
  const [orders, clerk] = [app.actors.of("order"), api.machineAt(app.node, "shop.clerk")];
  await orders.send(
    "paused",
    { type: "askNode", input: { event: { type: "keep" }, timeoutMs: WEEK_MS } },
    { create: {} },
  );
  await until(async () => (await clerk.get()).context["replyTo"] !== "");
  await until(async () => (await orders.get("paused"))?.status === "paused");
  await clerk.send({ type: "approve" });
  await until(async () => (await orders.explain("paused")).parkedMessages === 1);
}

/** A message stays in its outbox while the receiving kind has no host. */
async function write(api: Release, storage: string): Promise<void> {
  const { account, order: orders, clerk } = declare(api, { isBroken: true });
  const run = async (options: object, job: (app: App) => Promise<unknown>): Promise<void> => {
    await using app = await startShop(api, storage, options);
    await job(app);
  };
  await run({ actors: [account, orders], children: [clerk] }, (app) => openAsks(api, app));
  await run({ actors: [account] }, async (app) => {
    await app.actors.of("account").send("replied", { type: "approve" });
    await app.actors.of("account").delete("refused");
  });
  await run({ actors: [orders] }, async (app) => {
    await order(app, "unasked", "charge");
    await order(app, "overdue", "keep", TIMER_MS);
  });
}

async function check(api: Release, storage: string): Promise<void> {
  const kinds = declare(api, { isBroken: false });
  await using app = await startShop(api, storage, { actors: [kinds.account, kinds.order] });
  const [orders, accounts] = [app.actors.of("order"), app.actors.of("account")];
  const { context } = await accounts.send("kept", { type: "approve" });
  assert.match(String(context["replyTo"]), /^ask:[\da-f-]{36}::order\/kept$/);
  await orders.resume("paused");
  for (const [id, end] of Object.entries(ENDS))
    assert.deepEqual([id, (await orders.until(id, "ended", WAIT)).context], [id, { end }]);
  assert.deepEqual([await orders.deadLetters(), await accounts.deadLetters()], [[], []]);
}

/** The keys name the archives in frozen-asks. */
export const ASK_FORMATS = onAppStorages({ checkAfterMs: TIMER_MS, write, check });
