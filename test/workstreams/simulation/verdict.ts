/** What must be true of a group that has ended. */
import { isSameData } from "../../../machines/state/plain-data.js";
import type { GroupEvent, GroupStatus, StateChange } from "../../../src/services.js";
import type { Outcome, Role, Workload } from "./workload.js";

export interface Evidence {
  readonly workload: Workload;
  readonly status: GroupStatus;
  readonly events: readonly GroupEvent[];
  readonly changes: readonly StateChange[];
  readonly results: Readonly<Record<string, unknown>>;
  /** There were no faults but the handlers' own. */
  readonly isCalm: boolean;
}

export function* faultsIn(evidence: Evidence): Iterable<string> {
  const { status, workload, events } = evidence;
  const converged = status.streams.filter(({ state }) => state === "converged").length;
  const isWhole = converged === status.streams.length;
  if (isWhole !== (status.state === "converged"))
    yield `the group is ${status.state} with ${converged} converged streams`;
  if (status.convergence === "barrier" && status.convergences !== Number(isWhole))
    yield "a barrier opened without all its streams";
  for (const role of workload.roles) for (const fault of faultsOf(role, evidence)) yield `${role.id} ${fault}`;
  yield* faultsOfOrder(events);
  yield* faultsOfState(evidence);
}

/** Each attempt writes its token under its stream's id. */
function* faultsOfState({ changes, results }: Evidence): Iterable<string> {
  const latest = new Map<string, number>();
  for (const { key, value } of changes) {
    if (Number(value) < (latest.get(key) ?? 0)) yield `a superseded attempt of ${key} has overwritten shared state`;
    latest.set(key, Number(value));
  }
  for (const id of Object.keys(results)) if (!latest.has(id)) yield `the shared state of ${id} is lost`;
}

function* faultsOf(
  { id, flaw, thrown, dependencies }: Role,
  { workload, status, events, results, isCalm }: Evidence,
): Iterable<string> {
  const { retriesMax, fallback } = workload.options;
  const { failures = 0, state, explanation = "" } = status.streams.find((each) => each.id === id) ?? {};
  const count = (what: string) => events.filter((event) => event.stream === id && event.what === what).length;
  const budget = retriesMax + (fallback === "sequential" ? 2 : 1);
  const isPoisoned = /^task \S+ is dead/.test(explanation) && !isCalm;
  if (failures > thrown + count("guardian.hard"))
    yield "lost an attempt that neither threw nor was ended by the guardian";
  if (!isPoisoned && count("stream.interrupted") < workload.killsOf(id))
    yield "paid a retry for a worker that was killed";
  if (!isPoisoned && (state === "failed" ? failures !== budget : failures >= budget))
    yield `is ${state} after ${failures} of ${budget} failures`;
  if (isCalm && (flaw === "none" || flaw === "throws") && count("guardian.soft") > 0)
    yield "was healthy, and the guardian came";
  if (count("stream.arrived") > 1) yield "has arrived twice";
  const seen = (results[id] as Outcome | undefined)?.dependencies;
  const isFounded = (each: string) => results[each] !== undefined && isSameData(seen?.[each], results[each]);
  if (seen !== undefined && !dependencies.every(isFounded)) yield "did not get the results of its dependencies";
}

function* faultsOfOrder(events: readonly GroupEvent[]): Iterable<string> {
  const [running, asked] = [new Set<string | null>(), new Set<string | null>()];
  let isSequential = false;
  for (const { what, stream } of events) {
    if (what === "stream.began" && isSequential && running.size > 0)
      yield `${stream} began beside another after the fallback`;
    if (what === "guardian.hard" && !asked.has(stream)) yield `${stream} was ended without being asked`;
    isSequential ||= what === "guardian.sequential";
    if (what === "stream.began") running.add(stream);
    if (/^stream\.(?:arrived|returned|failed|cancelled|interrupted)$/.test(what)) running.delete(stream);
    if (what === "stream.questioned") asked.add(stream);
    else if (what.startsWith("stream.")) asked.delete(stream);
  }
}
