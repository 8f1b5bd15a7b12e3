/** The same replicas with messages through PostgreSQL and through NATS. */
import type { Load } from "../actors/load.js";
import type { Reading } from "../harness/bench.js";
import { Fleet, type SetUp, type Stage } from "./fleet.js";
import { totalRate } from "./throughput.js";

/** Of all replicas together. */
const IN_FLIGHT = 250;
const WINDOWS = { smoke: 1, short: 3, long: 9 };
const WINDOW_MS = 1_000;
/** Each process compiles its own code, so more replicas need a longer warm-up. */
const WARM_UP_MS = { base: 1_500, perReplica: 300 };

export async function measureTransport(stage: Stage, setUp: SetUp, count: number): Promise<readonly Reading[]> {
  const { operations, length } = stage;
  await using fleet = new Fleet(stage, setUp);
  const replicas = await fleet.startMany(count);
  const inFlight = Math.min(IN_FLIGHT / count, operations ?? Infinity);
  await Promise.all(replicas.map((replica) => replica.createActors(inFlight)));
  const rate = async (method: "sendEvents" | "runTasks", load: Load): Promise<number> =>
    totalRate(await Promise.all(replicas.map((replica) => replica[method](load))));
  const windows = async (method: "sendEvents" | "runTasks"): Promise<number[]> => {
    await rate(method, { inFlight, operations, durationMs: WARM_UP_MS.base + count * WARM_UP_MS.perReplica });
    const rates: number[] = [];
    while (rates.length < WINDOWS[length])
      rates.push(await rate(method, { inFlight, operations, durationMs: WINDOW_MS }));
    return rates;
  };
  const [events, tasks] = [await windows("sendEvents"), await windows("runTasks")];
  const single = await replicas[0]?.sendEvents({ inFlight: 1, operations, durationMs: WINDOW_MS / 2 });
  const of = (name: string, unit: string) => (value: number) => ({ case: `${count} replicas, ${name}`, unit, value });
  return [
    ...events.map(of("actor events", "events/s")),
    ...tasks.map(of("tasks", "tasks/s")),
    ...(single === undefined ? [] : [single.ms / single.events]).map(of("one event at a time, mean", "ms")),
  ];
}
