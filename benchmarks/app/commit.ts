/** The time from the commit of a transaction to the handler of the task that it created. */
import type { Replica } from "../backlog/replica.js";
import type { Reading } from "../bench.js";
import type { Stage } from "./fleet.js";
import { programOf } from "./previous.js";
import { forkRemote } from "./remote.js";

const PROGRAM = new URL("../backlog/replica-process.ts", import.meta.url);
const COMMITS = { smoke: 1, short: 31, long: 201 };

export async function measureCommit({ release, connectionString, length }: Stage): Promise<readonly Reading[]> {
  const settings = { name: `commits_${release.toLowerCase()}`, storage: connectionString, windowSize: 1_000 };
  await using replica = await forkRemote<Replica>(programOf(release, PROGRAM), settings);
  const readings: Reading[] = [];
  while (readings.length < COMMITS[length])
    readings.push({ case: "commit to handler", unit: "ms", value: await replica.timeCommit() });
  return readings;
}
