/**
 * Values by key, for everybody below the host: written one after the other, read as they are, and watched without a gap.
 *
 * SV1. What one decision changes has one revision, above all earlier ones, also after the log was lost and made anew. All of it
 *      counts, or nothing.
 * SV2. The versions of a key count from 1 without a gap until it is deleted.
 * SV3. Whoever names a revision that the store remembers is told every later change in order, and each revision whole.
 *      Any other revision is refused: nobody is told a part for the whole.
 * SV4. What is forgotten is never the latest version of a key.
 * SV5. A key that was put for as long as a lease lasts ends with it, unless somebody has put it otherwise since.
 * SV6. A write under the token of a lock is refused once the key was written under a greater one.
 *
 * Watchers cost a write nothing: the host is told each revision once, and `StoreWatches` knows whom it concerns.
 */
import type { Decision, Effects, Facts, LogMachine, Proposal, Refusal, Tables } from "../state/log-machine.js";
import { unknownRequest } from "../state/unknown-request.js";
import { EXPIRY_ALARM, Ledger, latestOf, progressOf } from "./ledger.js";
import { changesSince, healthOf, historyOf, listKeys } from "./reading.js";
import {
  refuseCheckpoint,
  refuseKey,
  refuseNewRun,
  refuseOperations,
  refuseSize,
  refuseWhenFull,
  type StoreLimits,
} from "./refusals.js";
import type { StoreAnswer, StoreNotice, StoreOperation, StoreOptions, StoreRequest, StoreResult } from "./requests.js";
import { carryOut, holds, type Writer } from "./transaction.js";
import { endWatches, unwatch, watch, watchesOf } from "./watching.js";

type Decided = Decision<StoreAnswer, StoreNotice>;
type Of<Type extends StoreRequest["type"]> = Extract<StoreRequest, { readonly type: Type }>;

export const DEFAULTS: StoreLimits = {
  keysMax: 100_000,
  valueBytesMax: 65_536,
  bytesMax: 67_108_864,
  historyMax: 10_000,
  pastBytesMax: 67_108_864,
  watchesMax: 1_000,
  operationsMax: 128,
  pageMax: 1_000,
  pageBytesMax: 262_144,
};

/** Keys of a lease that one decision deletes: a record holds them, whatever their length. */
const LEASED_KEYS_MAX = 64;

export function createStore(options: StoreOptions = {}): LogMachine<StoreRequest, StoreAnswer, StoreNotice> {
  const limits: StoreLimits = { ...DEFAULTS, ...options };
  return {
    name: "store",
    version: 1,
    decide: (tables, proposal, facts) => decide(tables, proposal, facts, limits),
    left: (tables, lease, facts) => endLease(tables, lease, facts, limits),
    rang: (tables, key, facts) =>
      key === EXPIRY_ALARM
        ? new Ledger(tables, { caller: null }, facts).expire().effects
        : endLease(tables, key.slice(ALARM.length), facts, limits),
  };
}

function decide(tables: Tables, proposal: Proposal<StoreRequest>, facts: Facts, limits: StoreLimits): Decided {
  const { request, lease } = proposal;
  const { revision } = progressOf(tables);
  switch (request.type) {
    case "store.get":
      return orRefuse(refuseKey(request.key), { type: "store.got", revision, entry: latestOf(tables, request.key) });
    case "store.put":
      return write(new Ledger(tables, proposal, facts), { ...request, type: "put" }, lease, limits);
    case "store.delete":
      return write(new Ledger(tables, proposal, facts), { ...request, type: "delete" }, lease, limits);
    case "store.transaction":
      return transact(new Ledger(tables, proposal, facts), request, lease, limits);
    case "store.list":
      return { answer: listKeys(tables, request, limits) };
    case "store.history":
      return orRefuse(refuseKey(request.key), historyOf(tables, request, limits));
    case "store.changes": {
      const since = changesSince(tables, request, limits);
      return "refusal" in since ? since : { answer: since };
    }
    case "store.watch":
      return watch(tables, { ...request, lease, revision }, limits);
    case "store.unwatch":
      return { ...unwatch(tables, lease, request.id), answer: { type: "store.unwatched", revision } };
    case "store.watches":
      return { answer: { type: "store.watches", revision, watches: watchesOf(tables, lease) } };
    case "store.health":
      return { answer: { type: "store.health", revision, health: healthOf(tables, limits) } };
    default:
      return unknownRequest(request, "the store");
  }
}

function orRefuse(refusal: Refusal | null, answer: StoreAnswer): Decided {
  return refusal === null ? { answer } : { refusal };
}

function write(ledger: Ledger, operation: StoreOperation, lease: string, limits: StoreLimits): Decided {
  const refusal = refuseOperations([operation], limits);
  if (refusal !== null) return { refusal };
  return settle(ledger, [operation], { lease }, limits, ([result], revision) => ({
    revision,
    ...(result as StoreResult),
  }));
}

function transact(ledger: Ledger, request: Of<"store.transaction">, lease: string, limits: StoreLimits): Decided {
  const { compare, success, failure, keepsLeases } = request;
  for (const { key } of compare) {
    const refusal = refuseKey(key);
    if (refusal !== null) return { refusal };
  }
  // What would be refused in the other case is refused now: it is a mistake in any case.
  const refusal = refuseOperations(success, limits) ?? refuseOperations(failure, limits);
  if (refusal !== null) return { refusal };
  const succeeded = compare.every((each) => holds(ledger, each));
  const noSpace = succeeded ? refuseNewRun(ledger, compare, limits) : null;
  if (noSpace !== null) return { refusal: noSpace };
  return settle(ledger, succeeded ? success : failure, { lease, keepsLeases }, limits, (results, revision) => {
    return { type: "store.decided", revision, succeeded, results };
  });
}

/** Does all of it, or refuses and has changed nothing (SV1). */
function settle(
  ledger: Ledger,
  operations: readonly StoreOperation[],
  writer: Writer,
  limits: StoreLimits,
  toAnswer: (results: readonly StoreResult[], revision: number) => StoreAnswer,
): Decided {
  // A root whose memory is full gives up the history first. Otherwise a deletion would free nothing.
  const { whyFull } = ledger;
  const isOutOfMemory = whyFull !== undefined && ledger.progress.pastBytes === 0;
  const memory = whyFull === undefined ? limits : { ...limits, pastBytesMax: 0 };
  const results = carryOut(ledger, operations, writer);
  if ("refusal" in results) return results;
  const refusal =
    refuseCheckpoint(ledger, operations, limits) ??
    refuseSize(ledger, limits) ??
    (isOutOfMemory ? refuseWhenFull(operations, whyFull) : null);
  if (refusal !== null) return { refusal };
  return ledger.close(memory).answering(toAnswer(results, ledger.progress.revision));
}

const ALARM = "end ";

/** Deletes what was put for as long as the lease lasts (SV5): a part now, the rest by an alarm. */
function endLease(tables: Tables, lease: string, facts: Facts, limits: StoreLimits): Effects<StoreNotice> {
  const ledger = new Ledger(tables, { caller: null }, facts);
  const count = tables.size(`leased ${lease}`);
  let rest = LEASED_KEYS_MAX;
  for (const [key] of tables.entries(`leased ${lease}`)) {
    if (rest === 0) break;
    ledger.remove(key, ledger.tokenOf(key));
    rest -= 1;
  }
  endWatches(ledger, lease);
  if (count > LEASED_KEYS_MAX) ledger.wake(`${ALARM}${lease}`, 0);
  // A history that release 0.13.0 has written has no alarm, and that release drops one that rings.
  ledger.close(limits).planExpiry();
  return ledger.effects;
}
