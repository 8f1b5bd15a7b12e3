/** A host of many sleeping actors, each with a pending timer: its memory, and the latency of an event that wakes one. */
import { randomUUID } from "node:crypto";
import { shardOf } from "../../machines/actors/placement.js";
import { postgresActors } from "fractal-tree/actors";
import type { ShardStore, StoredActor } from "../../src/actors/state/state.js";
import { heapBytes } from "../harness/heap.js";
import { median } from "../harness/rows.js";
import { hostAlone, order, type Role, sendTo } from "./kit.js";

export interface SleepingInput {
  readonly connectionString: string;
  readonly schema: string;
  readonly shards: number;
  readonly actors: number;
}

const BATCH = 10_000;

/** A prime, so that no actor is woken twice before all others were. */
const STRIDE = 7_919;

/** Creates one actor, and stores copies of it whose wake times are spread over the hour after its timer is due. */
export async function fillWithActors({ actors, ...options }: SleepingInput): Promise<void> {
  {
    await using host = await hostAlone(postgresActors(options));
    await host.orders.create("o-0");
  }
  await using state = postgresActors(options);
  const kind = await state.open(order.name);
  const [original] = (await kind.scan({ limit: 1 })) as readonly [StoredActor];
  const claims = await Promise.all(Array.from({ length: kind.shards }, (_, shard) => kind.claim(shard)));
  for (let first = 1; first < actors; first += BATCH) {
    const rows = claims.map((): StoredActor[] => []);
    for (let n = first; n < Math.min(actors, first + BATCH); n++) {
      const copy = { ...original, id: `o-${n}`, wakeAtMs: Number(original.wakeAtMs) + (n % 3_600_000) };
      rows[shardOf(copy.id, kind.shards)]?.push(copy);
    }
    await Promise.all(claims.map((claim) => store(claim, rows[claim.shard] ?? [])));
  }
}

async function store(claim: ShardStore, actors: readonly StoredActor[]): Promise<void> {
  const outcome = await claim.commit({ actors });
  if (outcome.status !== "committed")
    throw new Error(`sleeping actors were not stored: ${outcome.status}`, { cause: outcome });
}

export async function sleeping({ actors, ...options }: SleepingInput): Promise<Role<{ readonly events: number }>> {
  const host = await hostAlone(postgresActors(options), 1);
  const send = sendTo(host.orders);
  let next = 0;
  return {
    answer: async ({ events }) => {
      const latencies: number[] = [];
      while (latencies.length < events) {
        const startMs = performance.now();
        await send(`o-${(next = (next + STRIDE) % actors)}`, randomUUID());
        latencies.push(performance.now() - startMs);
      }
      return [
        { case: "latency of an event, p50", unit: "ms", value: median(latencies) },
        { case: "the host's memory", unit: "MB", value: (heapBytes() + process.memoryUsage().external) / 1e6 },
      ];
    },
    [Symbol.asyncDispose]: () => host[Symbol.asyncDispose](),
  };
}
