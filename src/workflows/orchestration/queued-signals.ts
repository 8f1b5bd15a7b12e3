/**
 * Signals in a caller's transaction. The call checks the signal against the run, and queues it. After the commit, any
 * orchestrator applies it.
 *
 * WQ1. A signal leaves the queue in the commit that applies it, so it is applied once, however many orchestrators try.
 * WQ2. The signals for one run are applied in the order of the queue. A run that fails holds up no other.
 * WQ4. A signal that its schema rejects leaves the queue in the commit that keeps it on its step.
 */
import { advance } from "../../../machines/workflows/advance.js";
import { signal, signalInTime } from "../../../machines/workflows/control.js";
import { keepRejectedSignal } from "../../../machines/workflows/rejected-signals.js";
import { Run } from "../../../machines/workflows/run.js";
import { decodeRecord, encodeRecord } from "../../../machines/workflows/typed-values.js";
import { OrchestrationError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import { countLoss } from "../../events/counted-losses.js";
import { incidentLog, type IncidentsPort } from "../../inspection/operating/incidents.js";
import type { Endpoint } from "../../node-api/node.js";
import { pendingCheck, type SignalValue } from "../definition/checked-signal.js";
import { wallMs } from "../execution/waiting.js";
import {
  type QueuedSignal,
  SIGNAL_TAKEN,
  type SignalQueue,
  type SqlSession,
  type StateManager,
  type StoredSignal,
  type UserWrite,
} from "../state/state-manager.js";
import { needsPostgres } from "./creation.js";
import { type Operation, runNotFound } from "./run-writer.js";
import type { SignalSchemas } from "./signal-schemas.js";

export interface SignalsPort {
  readonly node: Endpoint;
  readonly state: StateManager;
  readonly phase: string;
  readonly schemas: SignalSchemas;
  write(id: string, operation: Omit<Operation, "caller">): Promise<void>;
  complain(error: unknown): void;
}

interface SignalSender {
  readonly node: Pick<Endpoint, "clock">;
  readonly state: Pick<StateManager, "signals" | "checkWrite">;
  readonly schemas?: SignalSchemas;
}

/** @throws InvalidOptionError, OrchestrationError if the run would reject the signal now */
export async function queueSignal(
  { node, state, schemas }: SignalSender,
  transaction: SqlSession,
  { checkedFor, original, ...sent }: Omit<QueuedSignal, "createdMs"> & SignalValue,
  writes: readonly UserWrite[],
): Promise<void> {
  if (state.signals === undefined) throw needsPostgres();
  for (const write of writes) state.checkWrite(write);
  const scoped = await state.signals.inTransaction(transaction);
  const stored = await scoped.load(sent.id);
  if (stored === null) throw runNotFound(sent.id);
  const run = new Run(stored.summary, stored);
  const unchecked = pendingCheck(run, checkedFor);
  let queued: QueuedSignal = { ...sent, createdMs: run.summary.createdMs };
  // Asking another process would need a second connection, while the caller's transaction may hold the last one.
  if (unchecked !== null && schemas?.has(unchecked) === true)
    queued = { ...queued, value: await schemas.check(unchecked, sent.name, original()) };
  else if (unchecked !== null) queued = { ...queued, value: original(), unchecked, sentMs: wallMs(node.clock) };
  run.nowMs = wallMs(node.clock);
  advance(run);
  const outcome = apply(run, queued, signal);
  if (outcome !== true) throw outcome;
  await scoped.add(encodeRecord(queued), writes);
}

/** Applies queued signals until none is left. */
export async function applyQueuedSignals(port: SignalsPort, queue: SignalQueue): Promise<void> {
  const failedRuns = new Set<string>();
  while (port.phase === "running") {
    const signals = await queue.next([...failedRuns]);
    if (signals.length === 0) return;
    const applyAll = async (id: string): Promise<void> => {
      try {
        for (const each of signals) if (each.id === id) await applyOne(port, queue, each); // WQ2
      } catch (error) {
        failedRuns.add(id);
        port.complain(error);
      }
    };
    await Promise.all([...new Set(signals.map(({ id }) => id))].map(applyAll));
  }
}

async function applyOne(port: SignalsPort, queue: SignalQueue, stored: StoredSignal): Promise<void> {
  const decoded = decodeRecord(stored);
  const { id, name, key } = decoded;
  try {
    const checked = await check(port, decoded);
    await port.write(id, { apply: (run) => apply(run, checked, signalInTime), writes: [queue.removal(key)] }); // WQ1
  } catch (error) {
    if (codeOf(error) === SIGNAL_TAKEN) return;
    if (!["WORKFLOW_REFUSED", "WORKFLOW_NOT_FOUND", "INVALID_OPTION"].includes(codeOf(error))) throw error;
    const isInvalid = codeOf(error) === "INVALID_OPTION";
    if (isInvalid && (await keepOnStep(port, queue, decoded))) return reportKept(port, decoded, textOf(error));
    if (!(await queue.remove(key))) return;
    const core = coreOf(port.node);
    // An incident shows the reason to everybody, and a schema's text may quote the value.
    const why = isInvalid ? "its schema has rejected its value" : textOf(error);
    const loss = { target: `the run ${id}`, type: `the committed signal ${name}`, count: 1, why };
    const issues = isInvalid ? { issues: textOf(error) } : {};
    if (core !== undefined)
      countLoss(core, loss, { event: "workflows.signalDropped", runId: id, signal: name, ...issues });
  }
}

/** Resolves with false if no step waits for the signal any more, or if another orchestrator has taken it. */
async function keepOnStep(port: SignalsPort, queue: SignalQueue, queued: StoredSignal): Promise<boolean> {
  const keep = (run: Run): true | Error =>
    (run.summary.createdMs === queued.createdMs && keepRejectedSignal(run, queued, port.schemas.mayPredate(queued))) ||
    new OrchestrationError("WORKFLOW_REFUSED", `run ${queued.id} no longer waits for the signal`);
  try {
    await port.write(queued.id, { apply: keep, writes: [queue.removal(queued.key)] }); // WQ4
    return true;
  } catch (error) {
    if ([SIGNAL_TAKEN, "WORKFLOW_REFUSED", "WORKFLOW_NOT_FOUND"].includes(codeOf(error))) return false;
    throw error;
  }
}

/** Nothing is lost, so the log gets no warning. The incident tells an operator to decide. */
function reportKept({ node }: SignalsPort, { id, name }: QueuedSignal, issues: string): void {
  const core = coreOf(node);
  if (core === undefined) return;
  const text = `the run ${id} keeps the committed signal ${name} unapplied: its schema has rejected its value`;
  core.log.info({ event: "workflows.signalDropped", path: core.path, runId: id, signal: name, issues }, text);
  const owner = core.owner as IncidentsPort | null;
  if (owner !== null && "uplink" in owner) incidentLog.need(owner).note("failure", core.path, text);
}

/** A signal does not wait for its check once its run is cancelled or deleted. */
async function check({ schemas, state }: SignalsPort, queued: StoredSignal): Promise<QueuedSignal> {
  try {
    return await schemas.checkQueued(queued);
  } catch (error) {
    const [run] = await state.list({ ids: [queued.id] });
    if (run?.createdMs !== queued.createdMs) throw runNotFound(queued.id);
    if (run.status !== "cancelled") throw error;
    throw new OrchestrationError("WORKFLOW_REFUSED", `cannot signal run ${queued.id}: it is cancelled`);
  }
}

function apply(run: Run, queued: QueuedSignal, deliver: typeof signal): true | Error {
  const { id, createdMs, name, value } = queued;
  if (run.summary.createdMs !== createdMs) return runNotFound(id);
  const why = deliver(run, name, value, queued);
  return why === null || new OrchestrationError("WORKFLOW_REFUSED", `cannot signal run ${id}: ${why}`);
}
