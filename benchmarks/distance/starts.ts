/** The round trips of `startApp` on a prepared database: alone (`start`), and beside a running root (`join`). */
import { Relay } from "../app/relay.js";
import type { Reading } from "../harness/bench.js";
import { declarations, Replicas } from "./replicas.js";
import { roundTrips, type Stage, timeOf } from "./stage.js";

export const STARTS = {
  start: { workflows: 1, kinds: 1, hasRoot: false },
  "start-large": { workflows: 21, kinds: 11, hasRoot: false },
  join: { workflows: 1, kinds: 1, hasRoot: true },
  "join-large": { workflows: 21, kinds: 11, hasRoot: true },
} as const;

export async function measureStarts({ postgres, sampling }: Stage, names: readonly string[]): Promise<Reading[]> {
  const readings: Reading[] = [];
  for (const [name, { workflows, kinds, hasRoot }] of Object.entries(STARTS)) {
    if (!names.includes(name)) continue;
    await using relay = await Relay.start(postgres);
    await using replicas = new Replicas();
    const options = { storage: relay.connectionString, ...declarations(workflows, kinds) };
    await replicas.start(options);
    if (!hasRoot) await replicas.stopLast();
    relay.roundTripMs = sampling.roundTripMs;
    readings.push(roundTrips(name, await timeOf(() => replicas.start(options)), sampling));
  }
  return readings;
}
