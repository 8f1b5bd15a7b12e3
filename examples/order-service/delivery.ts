// A durable actor for each order follows the carrier's scans, and reports a parcel that has not moved for two days.
import { actorKind, attemptOf } from "fractal-tree/app";
import { createMachine, fromPromise } from "xstate";
import { z } from "zod";
import { DAY } from "./order.js";
import { provider } from "./provider.js";

/** What the carrier's webhook sends. */
export const Scan = z.object({ id: z.string().min(1).max(64), type: z.enum(["scanned", "delivered"]) });

const alert = fromPromise(({ self, signal }) => {
  const { id, idempotencyKey } = attemptOf(self);
  return provider("/emails", idempotencyKey, { to: "owner@example.org", text: `Parcel ${id} is stalled` }, signal);
});

const tracking = createMachine({
  initial: "moving",
  on: { scanned: ".moving", delivered: ".delivered" },
  states: {
    moving: { after: { [2 * DAY]: "stalled" } },
    stalled: { invoke: { src: alert } },
    delivered: { type: "final" },
  },
});

export const delivery = actorKind("delivery", tracking);
