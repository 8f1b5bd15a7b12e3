/**
 * A chained batch is sent before the one ahead of it is answered. The root decides it only if it has decided all of that
 * one. Otherwise the root skips it for good, and the client sends its requests again.
 */
import { repetitionOf } from "../leases/lease-tables.js";
import type { Tables } from "../state/log-machine.js";
import type { RequestOf, TaskAnswer } from "./requests.js";

/** The number of a batch's proposal, and how many requests the batch has. */
export type Predecessor = readonly [number: number, count: number];

export interface ChainedBatch extends Omit<RequestOf<"batch">, "type"> {
  readonly type: "batch.chained";
  readonly after: Predecessor;
}

export function isChained(request: unknown): request is ChainedBatch {
  return (request as Partial<ChainedBatch> | null | undefined)?.type === "batch.chained";
}

/** Returns the request to decide. The outcome of a skipped batch is kept, so that a late copy is skipped too. */
export function prepareBatch(tables: Tables, lease: string, sent: unknown): { request: unknown; isKept: boolean } {
  if (!isChained(sent)) return { request: sent, isKept: false };
  const request = unchain(tables, lease, sent);
  return { request, isKept: request.requests.length === 0 };
}

/** Returns the ordinary batch that is decided in its place. That one is empty if the batch is skipped. */
function unchain(tables: Tables, lease: string, batch: ChainedBatch): RequestOf<"batch"> {
  const requests = isWhollyDecided(tables, lease, batch.after) ? batch.requests : [];
  return { ...batch, type: "batch", requests };
}

function isWhollyDecided(tables: Tables, lease: string, [number, count]: Predecessor): boolean {
  const repetition = repetitionOf(tables, lease, number);
  if (repetition?.type !== "known") return false;
  const { answer } = repetition.outcome as { readonly answer?: TaskAnswer };
  return answer?.type === "batch" && answer.outcomes.length === count;
}
