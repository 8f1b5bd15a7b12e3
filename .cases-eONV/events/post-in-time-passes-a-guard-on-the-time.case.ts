// What came in time counts: an event that was posted before a deadline passes a guard on eventTimeMs(), although no replica ran until later.
import { actorKind, connectApp, eventTimeMs, startApp, stepTimeMs } from "fractal-tree/app";
import { createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const machine = createMachine({
  context: () => ({ discountEndsMs: stepTimeMs() + 10_000 }),
  initial: "unpaid",
  states: {
    unpaid: {
      on: {
        pay: [{ guard: ({ context }) => eventTimeMs() <= context.discountEndsMs, target: "discounted" }, "fullPrice"],
      },
    },
    discounted: {},
    fullPrice: {},
  },
});
const invoice = actorKind("invoice", machine);
const { connectionString: storage } = await postgresServer();

const first = await startApp({ name: "shop", storage, actors: [invoice] });
const { discountEndsMs } = (await first.actors.of(invoice).create("i-1")).context;
await first.stop();

const webhook = await connectApp({ name: "shop", storage });
await webhook.actors.of(invoice).post("i-1", { type: "pay" });
const earlyByMs = discountEndsMs - Date.now();
if (earlyByMs < 500) verdict(false, "the machine was too slow for this case");
await sleep(earlyByMs + 500);

const invoices = (await startApp({ name: "shop", storage, actors: [invoice] })).actors.of(invoice);
while ((await invoices.get("i-1"))?.value === "unpaid") await sleep(100);
const { value } = (await invoices.get("i-1"))!;
verdict(value === "discounted", { value, earlyByMs });
