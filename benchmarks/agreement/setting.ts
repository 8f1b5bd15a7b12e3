/** What the processes of the benchmark `agreement` share. */
import { createNode, type Node, type Transport } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import type { Length, Reading } from "../harness/bench.js";
import { forkProgram, type Program } from "../harness/child-process.js";
import { type Call, drive, type Load } from "../commands/commands-load.js";
import { PATIENCE_MS } from "../../test/support/patience.js";

export interface Setting {
  readonly servers: string;
  /** The root of the tree "memory" has its log there, all others on JetStream. */
  readonly tree: string;
  readonly etcd: readonly string[];
  readonly length: Length;
  readonly operations: number | null;
}

/** What a process does whenever it is asked. */
export type Run = () => Promise<readonly Reading[]>;

/** Resolves when the process is ready. */
export async function begin(role: string, setting: Setting): Promise<Program> {
  const program = forkProgram(new URL("agreement-process.ts", import.meta.url), { role, setting });
  await program.message();
  return program;
}

export function connected({ servers, tree }: Setting): Promise<Transport> {
  return connectNats({ servers, tree });
}

export async function child(id: string, transport: Transport): Promise<Node> {
  const node = createNode({ path: `bench.${id}`, transport });
  await node.start();
  await node.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  return node;
}

export function several<Each>(length: number, make: (place: number) => Promise<Each>): Promise<Each[]> {
  return Promise.all(Array.from({ length }, (_, place) => make(place)));
}

/** One after the other. */
export async function repeated(times: number, measure: () => Promise<number>): Promise<readonly number[]> {
  const values: number[] = [];
  while (values.length < times) values.push(await measure());
  return values;
}

/** Calls before the first measurement, until all on the way is compiled: the first thousands take several times as long. */
export const WARMING_CALLS = 3_000;

/** Measures rate and latencies for each number of callers. */
export function loaded(call: Call, callers: readonly number[], { operations }: Setting): Run {
  const loadOf = (inFlight: number): Load => ({ label: `${inFlight} in flight`, inFlight, isStaggered: false });
  let warmed: Promise<unknown> | null = null;
  return async () => {
    await (warmed ??= drive(call, loadOf(1), operations ?? WARMING_CALLS));
    const readings: Reading[] = [];
    for (const inFlight of callers) readings.push(...(await drive(call, loadOf(inFlight), operations)));
    return readings;
  };
}
