/** A program for the compiler alone: each line after `@ts-expect-error` is a slip that it must reject. */
export const TYPED_ASKS = `
import { assign, enqueueActions, setup } from "xstate";
import { ask, machineAt, type MachineAddress, type Node, reply, type ReplyTo } from "fractal-tree";
import { actorKind, type App, liveKind } from "fractal-tree/app";

type Offer = { kind: "price"; cents: number } | { kind: "soldOut" };
type Quote = { type: "quote"; sku: string; replyTo: ReplyTo<Offer> };
type StockEvent = Quote | { type: "count"; replyTo: ReplyTo<number> } | { type: "clear" };
const STOCK: MachineAddress<StockEvent> = "shop.stock";
const stockAt = (id: string): MachineAddress<StockEvent> => "shop." + id;
declare const node: Node;
declare const app: App;

const stock = setup({
  types: { events: {} as StockEvent, input: {} as { cents: number }, context: {} as { waiting: ReplyTo<number>[] } },
}).createMachine({
  context: { waiting: [] },
  on: {
    quote: [
      { actions: reply(({ event }) => event.replyTo, { kind: "soldOut" }) },
      { actions: reply(({ event }) => event.replyTo, ({ event }) => ({ kind: "price", cents: event.sku.length })) },
      // @ts-expect-error
      { actions: reply(({ event }) => event.replyTo, { kind: "sold" }) },
      // @ts-expect-error
      { actions: reply(({ event }) => event.replyTo, () => ({ kind: "price" })) },
    ],
    count: { actions: assign({ waiting: ({ context, event }) => [...context.waiting, event.replyTo] }) },
    clear: {
      actions: enqueueActions(({ context, enqueue }) => {
        for (const to of context.waiting) enqueue(reply(to, 0));
        // @ts-expect-error
        for (const to of context.waiting) enqueue(reply(to, "none"));
      }),
    },
  },
});
const durable = actorKind("stock", stock);
const live = liveKind("shelf", stock);
// @ts-expect-error
export const other: ReplyTo<number | string> = "" as ReplyTo<number>;

const asker = setup({
  actors: { node: ask(STOCK, "count"), byId: ask(stockAt, "count"), durable: ask(durable, "quote"), live: ask(live, "count") },
});
const count = { type: "count" } as const;
const quote = { type: "quote", sku: "a" } as const;
asker.createMachine({ invoke: { src: "node", input: { event: count }, onDone: { guard: ({ event }) => event.output > 1 } } });
asker.createMachine({ invoke: { src: "byId", input: { id: "east", event: count, timeoutMs: 5 } } });
asker.createMachine({ invoke: { src: "durable", input: { id: "a", event: quote, create: { input: { cents: 1 } } } } });
// @ts-expect-error
asker.createMachine({ invoke: { src: "node", input: { event: quote } } });
// @ts-expect-error
asker.createMachine({ invoke: { src: "node", input: { event: count }, onDone: { guard: ({ event }) => event.output.kind } } });
// @ts-expect-error
asker.createMachine({ invoke: { src: "byId", input: { event: count } } });
// @ts-expect-error
asker.createMachine({ invoke: { src: "durable", input: { id: "a", event: quote, create: {} } } });
// @ts-expect-error
asker.createMachine({ invoke: { src: "live", input: { id: "a", event: count, create: {} } } });
// @ts-expect-error
ask(durable, "clear");
ask("any.path", "anything");

const handle = await app.live.of(live).start("a", { cents: 1 });
export const counts: number[] = [
  await machineAt(node, STOCK).ask(count),
  await app.actors.of(durable).ask("a", count),
  await app.live.of(live).ask("a", count),
  await handle.ask(count),
];
export const untyped: unknown = await machineAt(node, "any.path").ask({ type: "anything", at: 1 });
export const byName: unknown = await app.actors.of("stock").ask("a", { type: "anything", at: 1 });
// @ts-expect-error
export const wrong: number = await app.actors.of(durable).ask("a", quote);
// @ts-expect-error
void app.live.of(live).ask("a", { type: "clear" });
// @ts-expect-error
void handle.ask({ type: "quote" });
`;
