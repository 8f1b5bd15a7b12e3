/**
 * Processes take turns to raise a counter in the store under a lock, while another process watches the counter. A holder
 * may open a watch of its own first, and may release the lock without waiting for the answer to its `put`.
 */
import type { Node } from "../../../../src/index.js";
import type { Dice } from "../../fleet/dice.js";
import { applyConditions } from "../apply-conditions.js";
import { type Conditions, drawMostlyCalmConditions } from "../conditions.js";
import type { Deployment } from "../deployment.js";
import { drawLoad, type Load, offer, perSecond, sleep } from "../load.js";
import { Effects, meanTime, type Measures, Sequences, wrongResults } from "../measures.js";
import { wholeBetween } from "../ranges.js";

export interface LocksProgram {
  readonly kind: "locks";
  readonly holders: readonly string[];
  readonly holdMs: number;
  /** Whether a holder waits for the answer to its `put` before it releases the lock. */
  readonly awaitsPut: boolean;
  /** A holder opens a watch just before one of so many writes. */
  readonly watchesOneIn: number | null;
  readonly load: Load;
  readonly conditions: Conditions;
}

interface Stock {
  readonly count: number;
  /** The number of the request that has written it. */
  readonly request: number;
}

class Records {
  /** The counts that holders have written. A count is written twice only if an update is lost. */
  readonly counts = new Effects();
  readonly tokens = new Effects();
  readonly tokenOrder = new Sequences();
  /** The order in which each process's requests get the lock. */
  readonly grantOrder = new Sequences();
  readonly waitsMs: number[] = [];
  readonly writes = new Map<number, { readonly count: number; readonly atMs: number }>();
  readonly changes = new Effects();
  readonly changeOrder = new Sequences();
  readonly changeDelaysMs: number[] = [];
  holder: { isHolding(): boolean } | null = null;
  overlaps = 0;
  alteredChanges = 0;
  /** Writes that the watch which was opened just before them has yielded. */
  ownChanges = 0;
}

const KEY = "stock/A1";
const ENDED_WITHIN_MS = 60_000;
const LEASE_MS = 10_000;
/** For the last change to reach the watches. */
const WATCHED_WITHIN_MS = 3_000;

export function drawLocks(dice: Dice): LocksProgram {
  const load = drawLoad(dice, wholeBetween(dice, 15, 50), wholeBetween(dice, 1_000, 15_000));
  const holders = dice.pick([
    ["a", "b"],
    ["a", "b", "c"],
    ["a", "root"],
  ]);
  const bytesPerSecond = 3_000 * perSecond(load);
  const processes = [...new Set(["root", ...holders])];
  const demand = { forMs: load.forMs, timeoutMs: LEASE_MS, bytesPerSecond, processes, hasStorage: true };
  return {
    kind: "locks",
    holders,
    holdMs: wholeBetween(dice, 1, 300),
    awaitsPut: dice.chance(0.3),
    watchesOneIn: dice.chance(0.5) ? wholeBetween(dice, 1, 5) : null,
    load,
    conditions: drawMostlyCalmConditions(dice, demand),
  };
}

export async function runLocks(deployment: Deployment, program: LocksProgram): Promise<Measures> {
  const { world } = deployment;
  const { load, holders } = program;
  const records = new Records();
  deployment.addRoot();
  for (const id of holders.filter((each) => each !== "root"))
    deployment.add(id, { node: () => ({ path: `shop.${id}` }) });
  deployment.add("web", { node: () => ({ path: "shop.web" }), main: (node) => watch(deployment, node, records) });
  await deployment.start();
  applyConditions(deployment, program.conditions);

  const updates = offer(deployment, load, (request) => raise(deployment, program, records, request));
  const completed = await deployment.settle(updates, load.forMs + ENDED_WITHIN_MS);
  await world.run(WATCHED_WITHIN_MS);
  const of = load.count;
  return {
    "completed updates": { kind: "completed work", count: completed.length, of },
    "lost updates": wrongResults(records.counts.repeated, of),
    "overlapping holders": wrongResults(records.overlaps, of),
    "tokens that did not rise": wrongResults(records.tokens.repeated + records.tokenOrder.outOfOrder, of),
    "grants out of order": wrongResults(records.grantOrder.outOfOrder, of),
    "wait for the lock": meanTime("latency", records.waitsMs),
    "watched changes": { kind: "answers", count: records.changes.distinct, of },
    "changes seen by a new watch": { kind: "answers", count: records.ownChanges, of },
    "repeated changes": { kind: "repeated effects", count: records.changes.repeated, of },
    "changes out of order": wrongResults(records.changeOrder.outOfOrder, of),
    "altered changes": wrongResults(records.alteredChanges, of),
    "delay of a change": meanTime("latency", records.changeDelaysMs),
  };
}

async function raise(deployment: Deployment, program: LocksProgram, records: Records, request: number): Promise<void> {
  const { api, world } = deployment;
  const name = program.holders[request % program.holders.length] ?? "root";
  const host = world.host(name);
  const node = world.node(name);
  const store = api.stores(node);
  // A process that is paused or dead makes no request.
  await sleep(host.clock, 0);
  const askedAtMs = world.clock.now();
  const held = await api.locks(node).acquire(KEY);
  records.waitsMs.push(world.clock.now() - askedAtMs);
  records.tokens.record(held.token);
  records.tokenOrder.record(KEY, held.token);
  records.grantOrder.record(name, request);
  const holder = { isHolding: (): boolean => host.isAlive && !held.signal.aborted };
  if (records.holder?.isHolding() === true) records.overlaps++;
  records.holder = holder;

  const count = (((await store.get(KEY))?.value as Stock | undefined)?.count ?? 0) + 1;
  await sleep(host.clock, program.holdMs);
  if (program.watchesOneIn !== null && request % program.watchesOneIn === 0)
    watchOwnWrite(deployment, node, records, request).catch(() => {});
  records.writes.set(request, { count, atMs: world.clock.now() });
  const written = store.put(KEY, { count, request } satisfies Stock).then(() => records.counts.record(count));
  if (program.awaitsPut) await Promise.allSettled([written]);
  if (records.holder === holder) records.holder = null;
  await Promise.all([written, held.release()]);
}

async function watchOwnWrite({ api }: Deployment, node: Node, records: Records, request: number): Promise<void> {
  for await (const { value } of api.stores(node).watch(KEY)) {
    if ((value as Stock).request === request) records.ownChanges++;
    return;
  }
}

async function watch({ api, world }: Deployment, node: Node, records: Records): Promise<void> {
  for await (const { value, version } of api.stores(node).watch("stock/")) {
    const { count, request } = value as Stock;
    const write = records.writes.get(request);
    records.changes.record(request);
    records.changeOrder.record(KEY, version);
    if (write?.count === count) records.changeDelaysMs.push(world.clock.now() - write.atMs);
    else records.alteredChanges++;
  }
}
