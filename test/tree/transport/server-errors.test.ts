import { expect, it } from "vitest";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import { ServerErrors } from "../../../src/tree/transport/server-errors.js";

function expiredThenAccepted() {
  const clock = new SimulatedClock();
  const errors = new ServerErrors({ clock, resubscribe: async () => {} });
  errors.received(new Error("User Authentication Expired"));
  errors.reconnected();
  return { clock, errors };
}

it("an expiry keeps its name when the server accepted one more connection", () => {
  const { errors } = expiredThenAccepted();
  expect(errors.current).toBeNull();
  errors.received(new Error("Authorization Violation"));
  expect(errors.current?.reason).toBe("credentialsExpired");
});

it("a rejection long after renewed credentials is not called an expiry", async () => {
  const { clock, errors } = expiredThenAccepted();
  await clock.advance(60_000);
  errors.received(new Error("Authorization Violation"));
  expect(errors.current?.reason).toBe("credentials");
});
