// An e-mail that an actor enqueues, also from its final state, is created exactly once although the process is killed; deleting the actor does not cancel it, and its failure does not pause the actor.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import * as ft from "fractal-tree/app";
import { createMachine } from "xstate";
import { compare, need, quiet, until } from "./additions-kit.js";
import { scratchFolder, sleep, verdict } from "./kit.js";

need("fractal-tree/app", ft, "enqueueTask");
const email = ft.task("email", ft.operation<{ to: string; text: string }, void>(), {
  retry: { maxAttempts: 2, initialDelayMs: 10 },
});
const write = (text: string) => ft.enqueueTask(email, ({ context }) => ({ to: context.to, text }));
const machine = createMachine({
  context: ({ input }) => ({ to: input as string }),
  initial: "open",
  states: {
    open: { on: { pay: "paid" } },
    paid: { entry: write("receipt"), on: { ship: "shipped" } },
    shipped: { type: "final", entry: write("parcel") },
  },
});
const order = ft.actorKind("order", machine);
const folder = process.argv[2] ?? `${scratchFolder()}/data`;
const shop = { name: "shop", storage: `file:${folder}`, actors: [order], logger: quiet };
const customers = Array.from({ length: 20 }, (_, at) => `customer-${at}`);

// The first process has no handler, so every e-mail still waits when it is killed.
if (process.argv[2] !== undefined) {
  const orders = (await ft.startApp(shop)).actors.of(order);
  for (const id of ["deleted", "bouncing", ...customers]) await orders.create(id, id);
  for (const id of ["deleted", "bouncing", ...customers]) await orders.send(id, { type: "pay" });
  await orders.delete("deleted");
  await Promise.all(customers.map((id) => orders.send(id, { type: "ship" })));
  process.kill(process.pid, "SIGKILL");
}
const first = spawnSync(process.execPath, [...process.execArgv, fileURLToPath(import.meta.url), folder], {
  encoding: "utf8",
  timeout: 40_000,
});
if (first.signal !== "SIGKILL")
  verdict(false, { firstRun: /^\w*Error.*/m.exec(first.stderr)?.[0] ?? `ended by ${first.signal}` });

const sent: string[] = [];
const tasks = email.handler(({ input }) => {
  if (input.to === "bouncing") throw new Error("no such mailbox");
  sent.push(`${input.text} to ${input.to}`);
});
const expected = ["receipt to deleted", ...customers.flatMap((id) => [`receipt to ${id}`, `parcel to ${id}`])];
let app = await ft.startApp({ ...shop, tasks });
const count = async (state?: "dead") => (await app.tasks.list({ type: "email", ...(state && { state }) })).length;
await until("every e-mail is sent", () => expected.every((each) => sent.includes(each)));
await until("the bouncing e-mail is dead", async () => (await count("dead")) > 0);
await app.stop();

app = await ft.startApp({ ...shop, tasks });
await sleep(1_500); // nothing more may happen
const orders = app.actors.of(order);
const saw = {
  sent: sent.length,
  tasks: await count(),
  dead: await count("dead"),
  bouncing: (await orders.get("bouncing"))?.status,
};
const next = (await orders.send("bouncing", { type: "ship" })).status;
compare({ ...saw, next }, { sent: 41, tasks: 42, dead: 1, bouncing: "active", next: "done" });
