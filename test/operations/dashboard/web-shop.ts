/** An application with three troubles to find: a stuck order, a crashing child and a growing queue. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { createMachine, setup } from "xstate";
import {
  actorKind,
  type App,
  type AppOptions,
  fromTask,
  fromWorkflow,
  liveKind,
  operation,
  startApp,
  stepType,
  task,
  workflow,
} from "../../../src/app.js";
import { machineAt } from "../../../src/index.js";

type Trouble = "card" | "stock" | "label" | null;

const ONCE = { retry: { maxAttempts: 1 } };
const charge = task("charge", operation<Trouble, void>(), ONCE);
const printLabel = task("printLabel", operation<Trouble, void>(), ONCE);
const reserveStock = stepType("reserveStock", operation<Trouble, void>());
const reserve = workflow("reserve", operation<{ trouble: Trouble }, void>())
  .step("stock", reserveStock, ({ variable }) => ({ input: variable("trouble"), ...ONCE }))
  .build();

const troubleOf = ({ context }: { context: { trouble: Trouble } }): Trouble => context.trouble;

const order = actorKind(
  "order",
  setup({
    types: { input: {} as { trouble: Trouble }, context: {} as { trouble: Trouble } },
    actors: { charge: fromTask(charge), reserve: fromWorkflow(reserve), printLabel: fromTask(printLabel) },
  }).createMachine({
    id: "order",
    context: ({ input }) => input,
    initial: "unpaid",
    states: {
      unpaid: { on: { pay: "charging" }, after: { 86_400_000: "cancelled" } },
      charging: { invoke: { src: "charge", input: troubleOf, onDone: "reserving", onError: "declined" } },
      declined: { on: { pay: "charging" } },
      reserving: { invoke: { src: "reserve", input: ({ context }) => context, onDone: "packing", onError: "soldOut" } },
      soldOut: { on: { refund: "cancelled" } },
      packing: { on: { packed: "labelling" } },
      labelling: { invoke: { src: "printLabel", input: troubleOf, onDone: "shipped" } },
      shipped: { on: { deliver: "delivered" } },
      delivered: { type: "final" },
      cancelled: { type: "final" },
    },
  }),
  ONCE,
);

export const visitor = liveKind(
  "visitor",
  createMachine({ initial: "browsing", states: { browsing: { on: { checkOut: "paying" } }, paying: {} } }),
);

const pdf = createMachine({
  on: {
    render: {
      actions: () => {
        throw new Error("the font Inter is missing");
      },
    },
  },
});

function failIf(isFailing: boolean, message: string): void {
  if (isFailing) throw new Error(message);
}

export const WEB_SHOP = {
  name: "webshop",
  logger: "silent",
  actors: [order],
  children: [
    { id: "pdf", machine: pdf },
    { id: "prices", machine: createMachine({}) },
  ],
  tasks: {
    ...charge.handler(({ input }) => failIf(input === "card", "the card has expired")),
    ...printLabel.handler(({ input }) => failIf(input === "label", "the carrier does not know the postcode")),
    email: ({ input }) => sleep(Number(input)),
    export: () => {},
  },
  workflows: {
    definitions: [reserve],
    executors: reserveStock.implement(({ input }) => failIf(input === "stock", "article A-7 is out of stock")),
  },
} satisfies Partial<AppOptions>;

export function startWebShop(storage: string): Promise<App> {
  return startApp({ ...WEB_SHOP, storage });
}

/** Takes an order as far as it gets, or to `goal`. */
export async function placeOrder(app: App, id: string, trouble: Trouble, goal = "shipped"): Promise<void> {
  const orders = app.actors.of(order);
  const reaches = (...states: readonly string[]) =>
    orders.until(id, ({ value, status }) => status === "paused" || states.includes(value));
  await orders.create(id, { trouble });
  if (goal === "unpaid") return;
  await orders.send(id, { type: "pay" });
  if ((await reaches("declined", "soldOut", "packing")).value !== "packing" || goal === "packing") return;
  await orders.send(id, { type: "packed" });
  await reaches("shipped");
}

export async function crashChild(app: App, times: number): Promise<void> {
  const child = () => app.node.whichChildren().find(({ id }) => id === "pdf");
  for (let crash = 0; crash < times; crash += 1) {
    const generation = child()?.generation ?? 0;
    await machineAt(app.node, `${app.node.path}.pdf`)
      .send({ type: "render" })
      .catch(() => {});
    await expect.poll(child).toMatchObject({ state: "running", generation: generation + 1 });
  }
}

/** One export runs, and the others wait for the next hour. */
export async function growQueue(app: App, exports: number): Promise<void> {
  const rateLimit = { key: "warehouse", max: 1, perMs: 3_600_000 };
  for (let count = 0; count < exports; count += 1) await app.tasks.create({ type: "export", rateLimit });
}

/** Two minutes of orders, mails and visitors, so that the manual's pictures have something in their charts. */
export async function keepBusy(apps: readonly [App, App]): Promise<void> {
  for (let second = 0; second < 110; second += 1) {
    const app = apps[second % 2] as App;
    const mails = Math.round(9 + 5 * Math.sin(second / 9) + (second % 3) + (Math.abs(second - 70) < 6 ? 22 : 0));
    const limit = { key: "mail", max: 2 };
    for (let mail = 0; mail < mails; mail += 1) void app.tasks.create({ type: "email", input: 50, limit });
    const goal = ["shipped", "unpaid", "shipped", "packing", "shipped"][second % 5];
    void placeOrder(app, `o-${2_000 + second}`, second % 13 === 2 || second % 29 === 3 ? "card" : null, goal);
    const here = await app.live.of(visitor).start(`v-${second}`);
    if (second % 7 === 0) await here.send({ type: "checkOut" });
    await sleep(1_000);
  }
  const mails = async () => (await apps[0].tasks.stats({ type: "email" })).tasks;
  await expect.poll(mails).toMatchObject({ limited: 0, waiting: 0, running: 0 });
}
