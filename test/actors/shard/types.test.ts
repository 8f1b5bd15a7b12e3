/** Inputs, events, states and context are typed from the machine. The compiler checks this file. */
import { expect, expectTypeOf, it } from "vitest";
import { assign, emit, fromPromise, setup } from "xstate";
import { z } from "zod";
import { actorKind, type ActorKind, type ActorsOf, attemptOf, sendToActor } from "../../../src/actors.js";

const stockMachine = setup({ types: { events: {} as { type: "reserve"; sku: string } } }).createMachine({});
const stock = actorKind("stock", stockMachine);

const machine = setup({
  types: {
    input: {} as { sku: string },
    context: {} as { sku: string; cents: number },
    events: {} as { type: "pay"; cents: number } | { type: "cancel" },
    emitted: {} as { type: "paid"; cents: number },
    output: {} as { total: number },
  },
  actors: { charge: fromPromise(async ({ self }) => attemptOf(self).idempotencyKey) },
  actions: { reserve: sendToActor(stock, "main", ({ context }) => ({ type: "reserve", sku: context.sku })) },
}).createMachine({
  context: ({ input }) => ({ sku: input.sku, cents: 0 }),
  initial: "unpaid",
  states: {
    unpaid: {
      on: {
        pay: {
          target: "paid",
          actions: [
            assign({ cents: ({ event }) => event.cents }),
            emit(({ event }) => ({ type: "paid", cents: event.cents })),
            "reserve",
            sendToActor("order", ({ context, event }) => `${context.sku}-${event.cents}`, { type: "cancel" }),
            sendToActor(stock, ({ context }) => context.sku, { type: "reserve", sku: "A1" }),
            // @ts-expect-error: the receiver has no such event
            sendToActor(stock, "main", { type: "release" }),
            // @ts-expect-error: the context has no such field
            sendToActor(stock, ({ context }) => context.name as string, { type: "reserve", sku: "A1" }),
          ],
        },
      },
    },
    paid: { initial: "packing", states: { packing: {}, shipped: {} } },
  },
  output: ({ context }) => ({ total: context.cents }),
});

async function call(orders: ActorsOf<typeof machine>): Promise<void> {
  const created = await orders.create("o", { sku: "A1" });
  await orders.send("o", { type: "cancel" }, { create: { input: { sku: "A1" } } });
  // @ts-expect-error: the machine needs an input
  await orders.send("o", { type: "cancel" }, { create: {} });
  const kind = actorKind("order", machine);
  setup({ types: { context: {} as { sku: string } } }).createMachine({
    context: { sku: "A1" },
    entry: [
      sendToActor(kind, "o", { type: "cancel" }, { create: { input: ({ context }) => ({ sku: context.sku }) } }),
      sendToActor("order", "o", { type: "cancel" }, { create: { input: ({ context }) => context.sku } }),
      sendToActor(stock, "main", { type: "reserve", sku: "A1" }, { create: {} }),
      // @ts-expect-error: the input has another type
      sendToActor(kind, "o", { type: "cancel" }, { create: { input: { sku: 1 } } }),
    ],
  });
  expectTypeOf(created.context).toEqualTypeOf<{ sku: string; cents: number }>();
  expectTypeOf(created.value).toEqualTypeOf<"unpaid" | { paid: "packing" | "shipped" }>();
  expectTypeOf(created.output).toEqualTypeOf<{ total: number } | undefined>();
  await orders.until("o", { paid: "shipped" });
  for await (const { emitted } of orders.watch("o"))
    expectTypeOf(emitted[0]?.cents).toEqualTypeOf<number | undefined>();
  // @ts-expect-error: the input is missing
  await orders.create("o");
  // @ts-expect-error: the input has the wrong type
  await orders.create("o", { sku: 1 });
  // @ts-expect-error: the event lacks a field
  await orders.send("o", { type: "pay" });
  // @ts-expect-error: there is no such event
  await orders.send("o", { type: "ship" });
  // @ts-expect-error: there is no such state
  await orders.list({ state: "lost" });
  // @ts-expect-error: there is no such nested state
  await orders.until("o", { paid: "lost" });
}

it("types a kind's calls and options from its machine", () => {
  const events = z.union([
    z.object({ type: z.literal("pay"), cents: z.number() }),
    z.object({ type: z.literal("cancel") }),
  ]);
  const order = actorKind("order", machine, {
    events,
    index: ({ context }) => ({ sku: context.sku }),
    onEmit: (event) => expectTypeOf(event.cents).toBeNumber(),
  });
  // @ts-expect-error: the schema yields events that the machine does not have
  actorKind("order", machine, { events: z.object({ type: z.literal("ship") }) });
  // @ts-expect-error: an index holds no objects
  actorKind("order", machine, { index: ({ context }) => ({ context }) });
  const kinds: readonly ActorKind[] = [order, stock];
  expectTypeOf(call).toBeFunction();
  expect(kinds.map(({ name }) => name)).toEqual(["order", "stock"]);
});
