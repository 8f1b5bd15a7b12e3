// The application: its options, which the server and the test share, and the erasure of a customer.
import { type App, HandlerError, operation, task } from "fractal-tree/app";
import { type Charge, charge, type Email, email, subscription } from "./subscription.js";

/** The outside world. A handler can run twice, so the payment and the e-mail each have a key. */
export interface Providers {
  charge(charge: Charge): Promise<"paid" | "declined">;
  sendEmail(email: Email, key: string): Promise<void>;
  reconcile(night: string): Promise<void>;
}

const reconcile = task("reconcile", operation<void, void>());

export function billing(providers: Providers) {
  return {
    name: "billing",
    actors: [subscription],
    tasks: {
      ...charge.handler(async ({ input }) => {
        if ((await providers.charge(input)) === "declined") throw new HandlerError("DECLINED", { retryable: false });
      }),
      // With slots of their own, slow e-mails never hold up a charge.
      ...email.handler(({ id, input }) => providers.sendEmail(input, id), { slots: 4 }),
      ...reconcile.handler(({ meta }) => providers.reconcile(meta?.["scheduledAt"] ?? "")),
    },
    schedules: { nightly: { cron: "30 2 * * *", timeZone: "Europe/Berlin", task: reconcile } },
  };
}

/** Deletes the subscription with its history, and the tasks that hold the customer's address. It is safe to repeat. */
export async function erase(app: App, customer: string): Promise<void> {
  await app.actors.of(subscription).delete(customer);
  for (const { id } of await app.tasks.list({ type: email, limit: 10_000 })) {
    const { input } = await app.tasks.values(id);
    if ((input as Email).customer !== customer) continue;
    await app.tasks.cancel(id);
    await app.tasks.delete(id);
  }
}
