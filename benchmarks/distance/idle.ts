/** What each idle replica costs the database while an application grows. */
import { setTimeout as sleep } from "node:timers/promises";
import type { App } from "fractal-tree/app";
import { Relay } from "../app/relay.js";
import { serverCpuMicros } from "../app/server.js";
import type { Reading } from "../harness/bench.js";
import { declarations, Replicas } from "./replicas.js";
import type { Stage } from "./stage.js";

const FULL = { counts: [2, 4, 8, 16], settleMs: 6_000, windowMs: 10_000 };
const SMOKE = { counts: [1, 2], settleMs: 0, windowMs: 500 };

const IDLE_GROWTH = "idle bytes read, most replicas against fewest";

export async function measureIdle(stage: Stage): Promise<Reading[]> {
  const { counts, settleMs, windowMs } = stage.isSmoke ? SMOKE : FULL;
  await using relay = await Relay.start(stage.postgres);
  await using replicas = new Replicas();
  const options = { storage: relay.connectionString, ...declarations(10, 5) };
  const apps: App[] = [];
  const readings: Reading[] = [];
  for (const count of counts) {
    while (replicas.count < count) apps.push(await replicas.start(options));
    // A replica polls faster for a minute after work.
    await Promise.all(apps.map((app) => app.workflows.run("flow0")));
    await sleep(settleMs);
    readings.push(...(await costOfEach(stage, relay, count, windowMs)));
  }
  const bytes = readings.filter((each) => each.case.endsWith("bytes read each")).map(({ value }) => value);
  return [...readings, { case: IDLE_GROWTH, unit: "×", value: Number(bytes.at(-1)) / Number(bytes[0]) }];
}

async function costOfEach({ postgres }: Stage, relay: Relay, count: number, windowMs: number): Promise<Reading[]> {
  const totals = () => ({
    atMs: performance.now(),
    read: relay.bytesFromServer,
    sent: relay.bytesToServer,
    statements: relay.statements,
    cpuMicros: serverCpuMicros(postgres),
  });
  const before = totals();
  await sleep(windowMs);
  const after = totals();
  const perSecond = (what: keyof typeof before): number =>
    (1_000 * (after[what] - before[what])) / (after.atMs - before.atMs) / count;
  return [
    { case: `${count} idle, bytes read each`, unit: "kB/s", value: perSecond("read") / 1_000 },
    { case: `${count} idle, bytes sent each`, unit: "kB/s", value: perSecond("sent") / 1_000 },
    { case: `${count} idle, statements each`, unit: "1/s", value: perSecond("statements") },
    { case: `${count} idle, CPU in PostgreSQL each`, unit: "%", value: perSecond("cpuMicros") / 10_000 },
  ];
}
