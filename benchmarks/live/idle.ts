/** Two idle applications side by side, one of them with live actors. PostgreSQL counts their statements by role. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Postgres } from "../../test/support/servers/postgres.js";
import type { Measure, Reading } from "../harness/bench.js";
import { together } from "../harness/child-process.js";
import type { Replica } from "./replica.js";
import { Replicas, type Stage } from "./replicas.js";
import { type CountedRole, countedRole } from "./statements.js";

export interface IdleTimes {
  readonly settleMs: number;
  readonly windowMs: number;
}

interface Application {
  readonly role: CountedRole;
  readonly root: Replica;
  readonly holder: Replica;
}

export interface IdlePair extends AsyncDisposable {
  measure(measure: Measure, times: IdleTimes): Promise<void>;
}

/** The time to settle counts from this call, so other parts can be measured meanwhile. */
export async function startIdlePair(postgres: Postgres, stage: Stage, count: number): Promise<IdlePair> {
  const emptyRole = await countedRole(postgres);
  const fullRole = await countedRole(postgres);
  const emptyReplicas = new Replicas({ ...stage, storage: emptyRole.connectionString });
  const fullReplicas = new Replicas({ ...stage, storage: fullRole.connectionString });
  const [empty, full] = await Promise.all([start(emptyRole, emptyReplicas), start(fullRole, fullReplicas)]);
  await full.holder.start({ from: 0, count });
  const startedMs = performance.now();

  async function measureBoth(measure: Measure, { settleMs, windowMs }: IdleTimes): Promise<void> {
    await sleep(Math.max(0, startedMs + settleMs - performance.now()));
    let ofFull: Reading[] = [];
    async function inOneWindow(): Promise<Reading[]> {
      const both = await Promise.all([watch(empty, windowMs), watch(full, windowMs)]);
      ofFull = both[1];
      return both[0];
    }
    await measure([
      { variant: "no actors", measure: inOneWindow },
      { variant: "live actors", measure: async () => ofFull },
    ]);
  }
  return { ...together(emptyReplicas, fullReplicas), measure: measureBoth };
}

async function start(role: CountedRole, replicas: Replicas): Promise<Application> {
  return { role, root: await replicas.start("root"), holder: await replicas.start("holder") };
}

async function watch(application: Application, windowMs: number): Promise<Reading[]> {
  const before = await totalsOf(application);
  await sleep(windowMs);
  const after = await totalsOf(application);
  const perSecond = (total: keyof Totals): number =>
    ((after[total] - before[total]) * 1_000) / (after.atMs - before.atMs);
  return [
    { case: "idle, statements", unit: "1/s", value: perSecond("statements") },
    { case: "idle, CPU", unit: "%", value: perSecond("holderMs") / 10 },
    { case: "idle, CPU of the root", unit: "%", value: perSecond("rootMs") / 10 },
  ];
}

type Totals = Readonly<Record<"atMs" | "statements" | "holderMs" | "rootMs", number>>;

async function totalsOf({ role, root, holder }: Application): Promise<Totals> {
  const statements = await role.statements();
  return {
    atMs: performance.now(),
    statements,
    holderMs: await holder.cpuMs(),
    rootMs: await root.cpuMs(),
  };
}
