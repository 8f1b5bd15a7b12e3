/**
 * The settings machine: records what the replicas of an application give as settings and schedules, and decides what
 * applies. A replica counts as running while it has a lease.
 *
 * AS1. A setting or schedule has the value of the replica that started last, among the running ones that give it.
 * AS2. A schedule that no running replica lists does not fire. A setting that none gives keeps its recorded value, because
 *      its replica may only be away. But such a retention never deletes earlier than its default.
 * AS3. A replica keeps its place in the order of starts when it replaces its lease or joins again.
 * AS4. A log has no settings of the replicas that used it under release 0.1.0, or under a root without `startApp`. For an
 *      hour after a root has found signs of them, the record counts as incomplete, and no default deletes anything.
 */
import { SCHEDULES } from "../schedules/requests.js";
import type { LinkedFacts, LinkedMachine } from "../state/linked-machine.js";
import type { Facts, Proposal, Refusal } from "../state/log-machine.js";
import { isSameData } from "../state/plain-data.js";
import { unknownRequest } from "../state/unknown-request.js";
import { STORE_HOST } from "../store/requests.js";
import { healthOf } from "./health.js";
import {
  type AppliedSettings,
  type BeginRequest,
  type Joined,
  type ListRequest,
  type ReplicaClaim,
  SETTINGS,
  type SettingsAnswer,
  type SettingsNotice,
  type SettingsRequest,
} from "./requests.js";
import {
  type ApplicationRow,
  type Listing,
  type ReplicaRow,
  schedulesOf,
  sendListing,
  type SettingsScope,
  SettingsTables,
} from "./tables.js";

type Outcome = SettingsAnswer | { readonly refusal: Refusal };

/** How long a replica that is known to run has for joining under a new lease, in milliseconds. */
const REJOIN_MS = 10_000;
const INCOMPLETE_MS = 3_600_000;

/** The alarm that ends AS4. Every other alarm is the path of a replica to drop. */
const COMPLETE = "$complete";

export function createSettings(scope: SettingsScope): LinkedMachine<SettingsRequest, SettingsAnswer, SettingsNotice> {
  return {
    name: SETTINGS,
    version: 1,
    isLinked: true,
    maySpanRecords: true,
    decide: (stored, proposal, facts) => {
      const tables = new SettingsTables(stored, scope);
      const outcome = answer(tables, proposal, facts);
      return "refusal" in outcome ? outcome : tables.answering(outcome);
    },
    // The schedules machine ends the lease in the same decision, so the replica's schedules change in a later one.
    left: (stored, lease, { isLeaseReplaced = false }) => {
      const tables = new SettingsTables(stored, scope);
      const replica = tables.replicas().find((each) => each.lease === lease);
      if (replica !== undefined) dropAfter(tables, replica.path, isLeaseReplaced ? REJOIN_MS : 0); // AS3
      return tables.effects;
    },
    rang: (stored, key, facts) => {
      const tables = new SettingsTables(stored, scope);
      if (key === COMPLETE) record(tables, facts, { isIncomplete: false });
      else drop(tables, key, facts);
      return tables.effects;
    },
  };
}

function answer(
  tables: SettingsTables,
  { request, lease, caller }: Proposal<SettingsRequest>,
  facts: LinkedFacts,
): Outcome {
  const { pool } = tables.scope;
  const isReplica = caller !== null && caller.startsWith(`${pool}.`);
  switch (request.type) {
    case "settings.health":
      return { type: request.type, health: healthOf(tables, facts) };
    case "settings.begin":
      return lease === "" ? begin(tables, request, facts) : forbidden("only the root begins the record of settings");
    case "settings.join":
      return isReplica ? join(tables, caller, lease, request.claim, facts) : notReplica(pool);
    case "settings.list":
      return isReplica ? list(tables, caller, request, facts) : notReplica(pool);
    default:
      return unknownRequest(request, "settings");
  }
}

function notReplica(pool: string): Outcome {
  return forbidden(`only the replicas below ${pool} give settings`);
}

function forbidden(message: string): Outcome {
  return { refusal: { code: "FORBIDDEN", message } };
}

/** A root without `startApp` ends leases without this machine, and rejects the replicas that try to join. */
function begin(
  tables: SettingsTables,
  { replica, claim, leases, isInherited }: BeginRequest,
  facts: LinkedFacts,
): Joined {
  const leaseByPath = new Map(leases.map(([lease, path]) => [path, lease]));
  for (const { path, lease } of tables.replicas()) {
    if (lease !== null && lease !== leaseByPath.get(path))
      dropAfter(tables, path, leaseByPath.has(path) || path === replica ? REJOIN_MS : 0);
  }
  for (const [lease, path] of leases) {
    if (tables.replica(path)?.lease !== lease) tables.tell(lease, { type: "settings.wanted" });
  }
  unlistAllBut(tables, [...leaseByPath.keys()], facts);
  const hasUnknownReplica = leases.some(([, path]) => path !== replica && tables.replica(path) === undefined);
  const isIncomplete = hasUnknownReplica || (isInherited && tables.application === undefined); // AS4
  if (isIncomplete) tables.wake(COMPLETE, INCOMPLETE_MS, facts.nowMs + INCOMPLETE_MS);
  const isNew = tables.replica(replica) === undefined;
  tables.set("replicas", replica, rowOf(tables, replica, claim, facts));
  if (isNew) dropAfter(tables, replica, REJOIN_MS);
  record(tables, facts, { root: replica, ...(isIncomplete && { isIncomplete }) });
  // The root before this one may have ended before it acted on the latest change.
  tables.tell(STORE_HOST, { type: "settings.applied", applied: appliedIn(tables, facts) });
  return joined(tables, replica, facts);
}

function join(tables: SettingsTables, path: string, lease: string, claim: ReplicaClaim, facts: Facts): Joined {
  tables.set("replicas", path, { ...rowOf(tables, path, claim, facts), lease });
  tables.wake(path, null);
  record(tables, facts);
  return joined(tables, path, facts);
}

function rowOf(tables: SettingsTables, path: string, claim: ReplicaClaim, facts: Facts): ReplicaRow {
  return { ...(tables.replica(path) ?? newRow(tables, claim, facts)), declarations: claim.declarations };
}

function newRow(tables: SettingsTables, claim: ReplicaClaim, { nowMs }: Facts): ReplicaRow {
  const { values, rootOptions, startedAtMs, ageMs } = claim;
  const afterAllMs = Math.max(nowMs, (tables.replicas()[0]?.startedAtMs ?? 0) + 1);
  return { lease: null, values, rootOptions, startedAtMs: startedAtMs ?? (ageMs > 0 ? nowMs - ageMs : afterAllMs) }; // AS3
}

function joined(tables: SettingsTables, path: string, facts: Facts): Joined {
  const { startedAtMs } = tables.replica(path) as ReplicaRow;
  return { type: "settings.joined", applied: appliedIn(tables, facts), startedAtMs };
}

function list(tables: SettingsTables, path: string, request: ListRequest, facts: LinkedFacts): Outcome {
  const { name, spec, isPaused, mode } = request;
  if (tables.replica(path) === undefined)
    return { refusal: { code: "LEASE_LOST", message: `${path} has not joined under its present lease` } };
  tables.set(schedulesOf(path), name, spec);
  const [winner] = tables.listings(name, tables.replicas()) as [Listing]; // AS1
  if (mode === "adopt") sendListing(facts, name, { ...winner, spec }, { mode });
  const outcome = sendListing(facts, name, winner, { mode: mode === "start" ? mode : "follow", isPaused });
  return mode === "start" && "refusal" in outcome ? outcome : { type: "settings.listed" };
}

/** Stops the schedules that none of these replicas lists (AS2). A replica lists its own again whenever it joins. */
function unlistAllBut(tables: SettingsTables, replicas: readonly string[], { send }: LinkedFacts): void {
  const listed = replicas.flatMap((path) => tables.scheduleNames(path));
  send(SCHEDULES, { request: { type: "schedule.unlist", listed }, lease: "", caller: null }, false);
}

function dropAfter(tables: SettingsTables, path: string, afterMs: number): void {
  tables.set("replicas", path, { ...tables.replica(path), lease: null });
  tables.wake(path, afterMs);
}

function drop(tables: SettingsTables, path: string, facts: LinkedFacts): void {
  const replicas = tables.replicas();
  const leavesSchedule = tables.scheduleNames(path).some((name) => tables.listings(name, replicas).length === 1);
  for (const name of tables.scheduleNames(path)) {
    const [first, next] = tables.listings(name, replicas);
    tables.delete(schedulesOf(path), name);
    if (first?.replica.path !== path || next === undefined || isSameData(first.spec, next.spec)) continue;
    sendListing(facts, name, next, { mode: "follow" }); // AS1
  }
  tables.delete("replicas", path);
  record(tables, facts);
  if (leavesSchedule)
    unlistAllBut(
      tables,
      tables.replicas().map((other) => other.path),
      facts,
    );
}

/** Records the values of the running replicas, and announces a change to them and to the root. */
function record(tables: SettingsTables, facts: Facts, change: Partial<ApplicationRow> = {}): void {
  const before: ApplicationRow = tables.application ?? { values: {}, isIncomplete: false, root: "" };
  const replicas = tables.replicas();
  const values = { ...tables.scope.remainderOf(before.values) }; // AS2
  const declarations = { ...before.declarations };
  for (const replica of replicas.toReversed()) {
    Object.assign(values, replica.values); // AS1
    Object.assign(declarations, replica.declarations);
  }
  const after: ApplicationRow = { ...before, ...change, values, declarations };
  if (isSameData(before, after)) return;
  tables.set("application", "", after);
  if (isSameData({ ...before, root: after.root }, after)) return;
  const notice: SettingsNotice = { type: "settings.applied", applied: appliedIn(tables, facts) };
  tables.tell(STORE_HOST, notice);
  for (const { lease } of replicas) if (lease !== null) tables.tell(lease, notice);
}

function appliedIn(tables: SettingsTables, facts: Facts): AppliedSettings {
  const { values, declarations = {}, isIncomplete } = tables.application as ApplicationRow;
  return { revision: facts.token(), values, declarations, isIncomplete };
}
