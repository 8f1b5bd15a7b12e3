/** What checkpoints cost beside DBOS's `runStep`. */
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import type { Measure, Reading, Subject } from "../harness/bench.js";
import { median } from "../harness/rows.js";
import { installPeers } from "../peers/moleculer.js";
import { guarded } from "./failures.js";
import type { Stage } from "./fleet.js";
import { Relay } from "./relay.js";
import { forkRemote, type Remote } from "./remote.js";
import { withOwnServer } from "./server.js";

type Variant = "startApp" | "DBOS";

export interface CheckpointSettings {
  readonly variant: Variant;
  readonly connectionString: string;
  readonly schema: string;
}

export interface StoresResults {
  /** Runs one task or workflow that stores `count` results in a row. With 0 bytes, each is a small number. */
  store(count: number, bytes: number): Promise<void>;
  /** Returns how long each of several attempts took to pass `count` stored checkpoints, in milliseconds. Not for DBOS. */
  resume(count: number): Promise<readonly number[]>;
}

const PROGRAM = new URL("checkpoint-process.ts", import.meta.url);
const CHECKPOINTS = 1_000;
const COUNTED = 300;
const LARGE = { count: 100, bytes: 100_000 };
let schemas = 0;

export async function measureCheckpoints(shared: Stage, measure: Measure): Promise<void> {
  await using stage = await withOwnServer(shared);
  if (stage.peers) await installPeers();
  await measureStoring(stage, measure);
  if (stage.isSmoke && stage.part === undefined) return;
  const variants: readonly Variant[] = stage.peers ? ["startApp", "DBOS"] : ["startApp"];
  await measure(
    variants.map((variant) => guarded(variant, () => statementsOf(stage, variant))),
    { isSlow: true },
  );
}

function start(variant: Variant, connectionString: string): Promise<Remote<StoresResults>> {
  schemas += 1;
  const settings: CheckpointSettings = { variant, connectionString, schema: `checkpoints${schemas}` };
  return forkRemote<StoresResults>(PROGRAM, settings);
}

async function measureStoring(stage: Stage, measure: Measure): Promise<void> {
  await using ours = await start("startApp", stage.connectionString);
  await using dbos = stage.peers ? await start("DBOS", stage.connectionString) : null;
  const both = (take: typeof rateOf): Subject[] => [
    guarded("startApp", () => take(stage, ours)),
    ...(dbos === null ? [] : [guarded("DBOS", () => take(stage, dbos))]),
  ];
  await measure(both(rateOf));
  await measure([...both(walOf), guarded("startApp", () => resumeOf(stage, ours))], { isSlow: true });
}

async function rateOf({ operations }: Stage, subject: StoresResults): Promise<Reading[]> {
  const count = operations ?? CHECKPOINTS;
  const startedMs = performance.now();
  await subject.store(count, 0);
  return [
    { case: "checkpoints in one task", unit: "steps/s", value: (1_000 * count) / (performance.now() - startedMs) },
  ];
}

async function walOf(stage: Stage, subject: StoresResults): Promise<Reading[]> {
  const count = Math.min(stage.operations ?? Infinity, LARGE.count);
  const before = await walBytes(stage);
  await subject.store(count, LARGE.bytes);
  const value = ((await walBytes(stage)) - before) / (count * LARGE.bytes);
  return [{ case: "100 kB checkpoints, WAL against size", unit: "×", value }];
}

async function walBytes(stage: Stage): Promise<number> {
  const [row] = await queryOnce<{ bytes: string }>(stage, "select pg_current_wal_insert_lsn() - '0/0' as bytes");
  return Number(row?.bytes);
}

async function resumeOf({ operations }: Stage, subject: StoresResults): Promise<Reading[]> {
  const count = operations ?? CHECKPOINTS;
  // The larger count comes first, so that a cold start cannot improve the ratio.
  const manyMs = median(await subject.resume(10 * count));
  const fewMs = median(await subject.resume(count));
  return [
    { case: "resume behind 10,000 checkpoints", unit: "ms", value: manyMs },
    { case: "resume, 10,000 against 1,000 checkpoints", unit: "×", value: manyMs / fewMs },
  ];
}

async function statementsOf({ postgres, operations }: Stage, variant: Variant): Promise<Reading[]> {
  await using relay = await Relay.start(postgres);
  await using subject = await start(variant, relay.connectionString);
  const count = operations ?? COUNTED;
  await subject.store(0, 0);
  const before = relay.statements;
  await subject.store(count, 0);
  return [{ case: "statements per checkpoint", unit: "", value: Math.round((relay.statements - before) / count) }];
}
