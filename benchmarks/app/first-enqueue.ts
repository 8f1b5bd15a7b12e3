/** What a new process spends until its first job is stored, as a script or a serverless function would. */
import { within } from "../../test/support/within.js";
import type { Reading } from "../harness/bench.js";
import { forkProgram } from "../harness/child-process.js";
import { installPeers } from "../peers/moleculer.js";
import { Fleet, type Stage } from "./fleet.js";
import { Relay } from "./relay.js";
import { PATIENCE_MS } from "./remote.js";

export interface EnqueueInput {
  readonly product: "connectApp" | "pg-boss";
  readonly connectionString: string;
  /** Of the application and its schema, or of the queue. */
  readonly name: string;
  /** The process creates the tables of pg-boss and its queue. */
  readonly prepares: boolean;
}

const PROGRAM = new URL("enqueue-process.ts", import.meta.url);
const STARTS = { smoke: 1, short: 5, long: 15 };

export async function measureFirstEnqueue(stage: Stage, product: EnqueueInput["product"]): Promise<readonly Reading[]> {
  await using fleet = new Fleet(stage, "PostgreSQL");
  const input = { product, connectionString: stage.connectionString, name: fleet.name, prepares: false };
  if (product === "connectApp") await (await fleet.start()).stop();
  else await installPeers().then(() => enqueue({ ...input, prepares: true }));
  await using relay = await Relay.start(stage.postgres);
  await enqueue({ ...input, connectionString: relay.connectionString });
  const { connections, statements } = relay;
  const readings: Reading[] = [
    { case: "first enqueue, connections", unit: "connections", value: connections },
    { case: "first enqueue, statements", unit: "statements", value: statements },
  ];
  for (let left = STARTS[stage.length]; left > 0; left--)
    readings.push({ case: "first enqueue, CPU", unit: "ms", value: await enqueue(input) });
  return readings;
}

/** Resolves with the CPU time of the process. */
async function enqueue(input: EnqueueInput): Promise<number> {
  await using program = forkProgram(PROGRAM, input);
  return ((await within(PATIENCE_MS, "the first enqueue", program.message())) as { cpuMs: number }).cpuMs;
}
