/** The engines that every service is tested on: one more is one more row. */
import { onTestFinished } from "vitest";
import { memoryLog, memoryTransport } from "../../src/index.js";
import type { Log } from "../../src/log/log.js";
import { connectNats, jetStreamLog } from "../../src/nats.js";
import type { World } from "../tree/node/kit.js";
import { simulatedMember } from "../log/raft/simulation/cluster.js";
import { SimulatedDisk } from "../log/raft/simulation/simulated-disk.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { TimelessLog } from "./timeless-log.js";

export interface Engine {
  readonly name: string;
  /** Makes the log for the roots of a world, with leases of 10 s; what it starts ends with the test. */
  open(world: World): Promise<Log>;
}

export const inMemory: Engine = { name: "memory", open: async ({ clock }) => memoryLog({ clock }) };

export const ENGINES: readonly Engine[] = [
  inMemory,
  // `npm run test:fast` starts no server.
  ...(process.env["TEST_WITHOUT_SERVERS"] === "1" ? [] : [{ name: "JetStream", open: onJetStream }]),
  { name: "Raft", open: onRaft },
];

/** Three members with simulated disks. Their hearts beat slowly, since tests let minutes pass. */
async function onRaft(world: World): Promise<Log> {
  const { clock, random } = world;
  const times = { heartbeatMs: 2_000, electionMinMs: 4_000, electionMaxMs: 6_000, silenceMs: 8_000 };
  const options = { members: ["a", "b", "c"], transport: memoryTransport({ clock }), clock, random, ...times };
  const logs = options.members.map(
    (member) => simulatedMember({ member, dir: member, ...options }, new SimulatedDisk(random, 0)).log,
  );
  await world.settle(Promise.all(logs.map((log) => log.ready())));
  return logs[0] as Log;
}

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
