/** A process that lives through the subscriptions example under `testApp`. */
import { testApp } from "fractal-tree/testing";
import { billing } from "../../examples/subscriptions/billing.js";
import { DAY, subscription } from "../../examples/subscriptions/subscription.js";
import { programInput } from "../harness/child-process.js";
import { serveParent } from "./remote.js";

export interface YearPlan {
  readonly days: number;
  readonly subscriptions: number;
  readonly hasSchedule: boolean;
}

export interface YearProcess {
  /** Returns the elapsed milliseconds, from the application's start to its stop. */
  live(plan: YearPlan): Promise<number>;
}

async function live({ days, subscriptions, hasSchedule }: YearPlan): Promise<number> {
  let nights = 0;
  const options = billing({
    charge: async () => "paid",
    sendEmail: async () => {},
    reconcile: async () => void nights++,
  });
  const startedMs = performance.now();
  const app = await testApp({ ...options, startAt: "2027-01-17T10:00:00Z" });
  if (!hasSchedule) await app.schedules.pause("nightly");
  for (let number = 0; number < subscriptions; number++) {
    const customer = `c-${number}`;
    await app.actors.of(subscription).create(customer, { customer, address: "a@example.org", cents: 900 });
    // Each subscription renews at a time of its own.
    await app.pass(60_000);
  }
  await app.pass(days * DAY);
  const active = await app.actors.of(subscription).count({ state: "active" });
  await app.stop();
  if (active.total !== subscriptions || nights !== (hasSchedule ? days : 0))
    throw new Error(`${active.total} subscriptions are active after ${nights} nights`);
  return performance.now() - startedMs;
}

programInput();
serveParent({ live } satisfies YearProcess);
