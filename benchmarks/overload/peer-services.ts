/** The same service on Moleculer and on a NATS queue group, with the same slots, queue length and deadline. */
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Subscription } from "@nats-io/transport-node";
import { createBroker } from "../peers/moleculer.js";
import type { Service } from "./open-loop.js";
import { CALL_LIMITS, DEADLINE_MS, HANDLER_MS, type Place, SLOTS } from "./services.js";

/** The default of a node's `queueMax`. */
const QUEUE_MAX = 1_024;

export async function moleculer({ servers, name }: Place, maxQueueSize = QUEUE_MAX): Promise<Service> {
  const bulkhead = { enabled: true, concurrency: SLOTS, maxQueueSize };
  const server = createBroker(servers, "server", { namespace: name, bulkhead });
  const caller = createBroker(servers, "caller", { namespace: name, requestTimeout: DEADLINE_MS });
  server.createService({ name: "search", actions: { work: () => sleep(HANDLER_MS) } });
  await Promise.all([server.start(), caller.start()]);
  await caller.waitForServices("search");
  return {
    ...CALL_LIMITS,
    call: () => caller.call("search.work", null),
    async [Symbol.asyncDispose]() {
      await Promise.all([server.stop(), caller.stop()]);
    },
  };
}

export async function queueGroup({ servers, name }: Place): Promise<Service> {
  const connection = await connect({ servers });
  async function serve(subscription: Subscription): Promise<void> {
    for await (const request of subscription) {
      if (subscription.getPending() > QUEUE_MAX / SLOTS) continue;
      await sleep(HANDLER_MS);
      if (connection.isClosed()) return;
      request.respond();
    }
  }
  const members = Array.from({ length: SLOTS }, () => serve(connection.subscribe(name, { queue: "members" })));
  await connection.flush();
  return {
    ...CALL_LIMITS,
    call: () => connection.request(name, "", { timeout: DEADLINE_MS }),
    async [Symbol.asyncDispose]() {
      await connection.close();
      await Promise.all(members);
    },
  };
}
