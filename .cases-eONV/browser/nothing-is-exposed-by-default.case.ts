// A browser can do and see only what `expose` lists: no other user's actor, no other kind or event, and no hidden field, emitted event, output or error text in any byte. Without a user, the answer is 401.
import { actorKind, startApp } from "fractal-tree/app";
import { connectActors } from "fractal-tree/browser";
import { actorGateway, expose } from "fractal-tree/gateway";
import { assign, emit, fromPromise, setup } from "xstate";
import { z } from "zod";
import { sleep, verdict, within } from "./kit.js";
import { until } from "./until.js";
import { behindProxy, signedIn } from "./wire.js";

let mayEnd = false;
const quote = fromPromise(async ({ emit, input }: any) => {
  emit({ type: "reasoning", text: "HIDDEN-chunk" });
  emit({ type: "token", text: `${input.title} costs five` });
  while (!mayEnd) await sleep(10);
  return "HIDDEN-result";
});
const machine = setup({ actors: { quote } }).createMachine({
  context: ({ input }: any) => ({ title: input.title, margin: "HIDDEN-field", isPaid: false, discount: 0 }),
  on: {
    rename: {
      actions: [assign({ title: ({ event }) => event.title }), emit({ type: "audit", text: "HIDDEN-emitted" })],
    },
    refresh: { actions: assign({ discount: ({ event }) => event.discount ?? 0 }) },
    check: {
      actions: assign(() => {
        throw new Error("HIDDEN-error");
      }),
    },
    paymentConfirmed: { actions: assign({ isPaid: true }) },
  },
  initial: "open",
  states: {
    open: { on: { ask: "quoting" } },
    quoting: { invoke: { id: "quote", src: "quote", input: ({ context }) => context, onDone: "quoted" } },
    quoted: { on: { close: "closed" } },
    closed: { type: "final" },
  },
  output: () => "HIDDEN-output",
});
const [cart, receipt, vault] = [
  actorKind("cart", machine, { index: ({ context }) => ({ margin: context.margin }) }),
  actorKind("receipt", machine),
  actorKind("vault", machine),
];

const app = await startApp({ name: "shop", storage: "memory", actors: [cart, receipt, vault] });
const allow = ({ user, id }: any) => id.startsWith(`${user.id}/`);
const gateway = actorGateway(app, {
  basePath: "/actors",
  authenticate: (request) =>
    request.headers.get("authorization") === "ann" ? { id: "ann", passwordHash: "HIDDEN-user" } : null,
  kinds: [
    expose(cart, {
      allow,
      input: () => ({ title: "a new cart" }),
      events: { rename: z.looseObject({ title: z.string() }), refresh: true, check: true, ask: true, close: true },
      context: ({ context }) => ({ title: context.title }),
      emits: ["token"],
    }),
    expose(receipt, { allow }),
  ],
});
const [carts, receipts, vaults] = [app.actors.of(cart), app.actors.of(receipt), app.actors.of(vault)];
await carts.create("bob/1", { title: "HIDDEN-cart-of-bob" });
await receipts.create("ann/1", { title: "HIDDEN-receipt" });
await vaults.create("ann/1", { title: "HIDDEN-vault" });

const wrong: string[] = [];
async function expectRefusal(what: string, call: () => Promise<unknown>): Promise<void> {
  const outcome = await within(
    15_000,
    (async () => await call())().then(
      () => "accepted",
      (error) => (typeof error?.code === "string" ? null : "rejected without a code"),
    ),
  );
  if (outcome !== null) wrong.push(`${what}: ${outcome}`);
}

// All of Ann's actors share one client, and the refused ones must not disturb the others.
const wire = await behindProxy(gateway.node);
const client = connectActors<any>(
  wire.url,
  signedIn(() => "ann"),
);
const [own, ownReceipt] = [client.ref("cart", "ann/1", { create: true }), client.ref("receipt", "ann/1")];
const tokens: string[] = [];
own.on("token", ({ text }) => tokens.push(text));
for (const type of ["reasoning", "audit"]) own.on(type, () => {});
await Promise.all([own.ready, ownReceipt.ready]);

const foreign = client.ref("cart", "bob/1");
foreign.on("token", () => {});
await expectRefusal("watching another user's actor", () => foreign.ready);
await expectRefusal("sending to another user's actor", () => foreign.request({ type: "rename", title: "mine now" }));
await expectRefusal("creating under another user's id", () => client.ref("cart", "bob/2", { create: true }).ready);
await expectRefusal("creating a kind that has no input", () => client.ref("receipt", "ann/2", { create: true }).ready);
await expectRefusal("a kind that is not exposed", () => client.ref("vault", "ann/1").ready);
await expectRefusal("an event of a kind that lists none", () => ownReceipt.request({ type: "refresh" }));
for (const type of ["paymentConfirmed", "constructor"])
  await expectRefusal(`the unlisted event ${type}`, () => own.request({ type }));
await expectRefusal("an event that fails its schema", () => own.request({ type: "rename", title: 5 }));
await expectRefusal("an event whose step throws", () => own.request({ type: "check" }));
own.send({ type: "paymentConfirmed" });
await own.request({ type: "refresh", discount: 100 }).catch(() => {}); // it is refused, or applied without the field

await carts.send("bob/1", { type: "ask" });
await own.request({ type: "rename", title: "the visible title" });
await own.request({ type: "ask" });
await until("the listed chunk arrives", () => tokens.length > 0, 30_000);
mayEnd = true;
await until("the quote is shown", () => own.getSnapshot().matches("quoted"), 30_000);
await own.request({ type: "close" });

const outside = await behindProxy(gateway.node);
const stranger = connectActors<any>(
  outside.url,
  signedIn(() => "nobody"),
).ref("cart", "ann/1");
Promise.resolve(stranger.ready).catch(() => {});
await expectRefusal("a request without a user", () => stranger.request({ type: "refresh" }));
await sleep(1_000);

const statuses = [...new Set(outside.text().match(/(?<=HTTP\/1\.1 )\d+/g))];
const [ann, bob] = [(await carts.get("ann/1")).context, (await carts.get("bob/1")).context];
if (String(statuses) !== "401" || outside.text().includes("visible")) wrong.push(`without a user: ${statuses}`);
if (ann.isPaid || ann.discount !== 0 || bob.title !== "HIDDEN-cart-of-bob")
  wrong.push("a refused event or field was applied");
if ((await carts.get("bob/2")) !== null || (await receipts.get("ann/2")) !== null)
  wrong.push("a refused actor was created");
if (String(tokens) !== "the visible title costs five" || !wire.text().includes("the visible title"))
  wrong.push("what is listed did not arrive as text");
const leaked = [...new Set((wire.text() + outside.text()).match(/HIDDEN[\w-]*/g))];
verdict(wrong.length === 0 && leaked.length === 0, { wrong, leaked });
