/** The engines that every service is tested on: one more is one more row. */
import { onTestFinished } from "vitest";
import { memoryLog } from "../../src/index.js";
import type { Log } from "../../src/log/log.js";
import { connectNats, jetStreamLog } from "../../src/nats.js";
import type { World } from "../node/kit.js";
import { startNatsServer } from "../support/nats-server.js";
import { TimelessLog } from "./timeless-log.js";

export interface Engine {
  readonly name: string;
  /** Makes the log for the roots of a world, with leases of 10 s; what it starts ends with the test. */
  open(world: World): Promise<Log>;
}

export const inMemory: Engine = { name: "memory", open: async ({ clock }) => memoryLog({ clock }) };

export const ENGINES: readonly Engine[] = [inMemory, { name: "JetStream", open: onJetStream }];

/** A real server keeps the log; the tree lives in virtual time. */
async function onJetStream({ clock }: World): Promise<Log> {
  const server = await startNatsServer({ jetstream: true });
  const transport = await connectNats({ servers: server.url, tree: "t" });
  const log = new TimelessLog(jetStreamLog(transport, { leaseMs: 10_000 }), clock);
  onTestFinished(async () => {
    await log.close();
    await transport.close();
    await server.stop();
  });
  return log;
}
