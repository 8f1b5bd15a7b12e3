/** The round trips of other products, each in a process of its own. */
import { Relay } from "../app/relay.js";
import { forkRemote } from "../app/remote.js";
import type { Reading } from "../harness/bench.js";
import { installPeers } from "../peers/moleculer.js";
import { roundTrips, type Stage } from "./stage.js";

const OF_QUEUES = ["start", "create", "handler", "handler-10kB", "steady-create"];

/** The rows that each peer has. */
export const PEERS: Readonly<Record<string, readonly string[]>> = {
  DBOS: ["start", "steps"],
  "pg-boss": OF_QUEUES,
  "Graphile Worker": OF_QUEUES,
};

/** Both methods return milliseconds. */
export interface PeerProcess {
  start(connectionString: string): Promise<number>;
  time(row: string): Promise<number>;
}

const PROGRAM = new URL("peer-process.ts", import.meta.url);

export async function measurePeer(stage: Stage, names: readonly string[], peer: string): Promise<Reading[]> {
  const { postgres, sampling } = stage;
  const rows = names.filter((name) => PEERS[peer]?.includes(name));
  if (rows.length === 0) return [];
  await installPeers();
  await createTables(stage, peer);
  await using relay = await Relay.start(postgres);
  relay.roundTripMs = sampling.roundTripMs;
  await using distant = await forkRemote<PeerProcess>(PROGRAM, { peer, sampling });
  const startMs = await distant.start(relay.connectionString);
  const readings: Reading[] = [];
  for (const row of rows) readings.push(roundTrips(row, row === "start" ? startMs : await distant.time(row), sampling));
  return readings;
}

async function createTables({ postgres, sampling }: Stage, peer: string): Promise<void> {
  await using first = await forkRemote<PeerProcess>(PROGRAM, { peer, sampling });
  await first.start(postgres.connectionString);
}
