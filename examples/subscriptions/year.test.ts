// A year in the life of four subscriptions. Run it with `npx tsx --test examples/subscriptions/year.test.ts`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { testApp } from "fractal-tree/testing";
import { billing, erase, type Providers } from "./billing.js";
import { DAY, subscription } from "./subscription.js";

await test("a year of trials, renewals, dunning, cancellation and erasure", async () => {
  const payments: Record<string, string[]> = { ada: [], bo: [], cy: [], di: [] };
  const emails: Record<string, string[]> = { ada: [], bo: [], cy: [], di: [] };
  const declining = new Set<string>();
  const nights = new Set<string>();
  const providers: Providers = {
    charge: async ({ customer }) => {
      if (declining.has(customer)) return "declined";
      payments[customer]?.push(new Date(app.nowMs).toISOString().slice(5, 10));
      return "paid";
    },
    sendEmail: async ({ customer, template }) => {
      if (customer === "di") throw new Error("the mailbox is full");
      emails[customer]?.push(template);
    },
    reconcile: async (night) => void nights.add(night),
  };
  const quiet = { debug() {}, info() {}, warn() {}, error() {} };
  await using app = await testApp({ ...billing(providers), startAt: "2027-01-17T10:00:00Z", logger: quiet });
  const subscriptions = app.actors.of(subscription);
  const passUntil = (day: string): Promise<void> => app.pass(Date.parse(`${day}T12:00:00Z`) - app.nowMs);
  for (const customer of Object.keys(payments))
    await subscriptions.create(customer, { customer, address: `${customer}@example.org`, cents: 900 });

  // The trials end on 31 January. The e-mails to di fail, which does not stop di's subscription.
  await passUntil("2027-02-01");
  assert.deepEqual(payments["di"], ["01-31"]);
  assert.notEqual((await app.tasks.stats({ type: "email" })).tasks.dead, 0);
  await erase(app, "di");
  assert.equal(await subscriptions.get("di"), null);
  assert.equal((await app.tasks.stats({ type: "email" })).tasks.dead, 0);

  // Two cards are declined on 28 February and three days later. Only one of them is replaced.
  declining.add("bo").add("cy");
  await passUntil("2027-03-04");
  declining.delete("bo");
  await subscriptions.send("bo", { type: "cardUpdated" });
  await passUntil("2027-04-10");
  assert.equal((await subscriptions.get("cy"))?.value, "lapsed");
  assert.deepEqual(emails["cy"], ["welcome", "receipt", "declined", "declined", "declined", "lapsed"]);

  await subscriptions.send("bo", { type: "cancel" });
  await app.pass(19 * DAY);
  assert.equal((await subscriptions.get("bo"))?.value, "active");

  await passUntil("2028-01-17");
  assert.equal((await subscriptions.get("bo"))?.value, "cancelled");
  assert.deepEqual(payments, {
    ada: ["01-31", "02-28", "03-31", "04-30", "05-31", "06-30", "07-31", "08-31", "09-30", "10-31", "11-30", "12-31"],
    bo: ["01-31", "03-04", "03-31"],
    cy: ["01-31"],
    di: ["01-31"],
  });
  assert.equal(nights.size, 365);
});
