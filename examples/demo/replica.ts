// The application. main.ts starts it as a process, kills it, and starts it again. It has no code for recovery.
import { HandlerError, startApp } from "fractal-tree/app";
import { dashboard } from "fractal-tree/dashboard";
import { CUSTOMERS, type Entry } from "./records.js";
import { activate, charge, MONTHS, receipt, refund, subscription, takeFee } from "./subscription.js";

/** What the restarted replica sends to main.ts when all subscriptions have come to rest. */
export interface Report {
  readonly subscriptions: readonly Entry[];
  readonly dashboardUrl: string | undefined;
}

const [folder = "", providerUrl = "", mode] = process.argv.slice(2);
// The replica never outlives the demo.
process.on("disconnect", () => process.exit(1));
if (!process.connected) process.exit(1);

/** A handler runs again if its process dies before the result is stored, so each request has an idempotency key. */
async function request(key: string, entry: Entry, signal: AbortSignal): Promise<void> {
  const headers = { "idempotency-key": key };
  const { ok } = await fetch(providerUrl, { method: "POST", headers, body: JSON.stringify(entry), signal });
  if (!ok) throw new HandlerError("REJECTED", { message: `the provider rejected ${entry.customer}`, retryable: false });
}

/** Prints warnings, except those about the activations that are meant to fail. */
function warn({ event }: { readonly event?: string }, message: string): void {
  if (event !== "step.failed") console.error(message);
}

const app = await startApp({
  name: "billing",
  storage: `file:${folder}`,
  failoverMs: 3_000,
  logger: { debug() {}, info() {}, warn, error: warn },
  actors: [subscription],
  tasks: {
    ...charge.handler(({ id, input, signal }) => request(id, { kind: "monthly charges", ...input }, signal)),
    ...receipt.handler(({ id, input, signal }) => request(id, { kind: "receipts", ...input }, signal)),
  },
  workflows: {
    executors: {
      ...takeFee.implement(async ({ idempotencyKey, input: customer, signal }) => {
        await request(idempotencyKey, { kind: "sign-up fees", customer }, signal);
        return customer;
      }),
      ...refund.implement(({ idempotencyKey, input: customer, signal }) =>
        request(idempotencyKey, { kind: "refunds", customer }, signal),
      ),
      ...activate.implement(({ idempotencyKey, input: customer, signal }) =>
        request(idempotencyKey, { kind: "activations", customer }, signal),
      ),
    },
  },
});
const subscriptions = app.actors.of(subscription);

/** Waits until the subscription is rejected or has paid its short months. */
async function outcomeOf(customer: string): Promise<Entry> {
  const { value, context } = await subscriptions.until(
    customer,
    (found) => found.value === "rejected" || found.context.monthsPaid >= MONTHS,
  );
  return { kind: "subscriptions", customer, month: context.monthsPaid, state: value };
}

if (mode === "create") {
  // The trials end one after another, so the crash finds subscriptions in every state.
  await Promise.all(CUSTOMERS.map((customer, at) => subscriptions.create(customer, { customer, trialMs: at * 60 })));
  process.send?.("created");
} else {
  const outcomes = await Promise.all(CUSTOMERS.map(outcomeOf));
  const page = mode === "stay" ? await dashboard(app.node, { allowActions: true, payloads: true }).listen() : undefined;
  process.send?.({ subscriptions: outcomes, dashboardUrl: page?.url } satisfies Report);
}
await app.ended;
process.exit(1);
