/**
 * What a host decides: leases, outcomes and the services' own tables change in one decision, or not at all.
 */
import {
  allLeases,
  confirmTold,
  endLease,
  isAhead,
  keepOutcome,
  type Lease,
  leaseOf,
  leaseOfBoot,
  lengthenLease,
  openLease,
  repetitionOf,
  tell,
  type Told,
  untold,
} from "../../../machines/leases/lease-tables.js";
import { logSilence, resetSilence, type Succession, takeOverSilence } from "../../../machines/leases/silence-tables.js";
import type { Silence } from "../../../machines/log/lease-book.js";
import type { GuardedFacts } from "../../../machines/state/guarded-facts.js";
import type { AlarmChange, Change, Facts, LogMachine, Notice, Tables } from "../../../machines/state/log-machine.js";
import type { RestartFacts } from "../../../machines/state/restart-facts.js";
import { STORE_HOST, type StoreAnswer, type StoreWatch } from "../../../machines/store/requests.js";
import { takeOverConfined } from "../../../machines/tasks/backlog/confined-tasks.js";
import type { Decide, Decided } from "../../log/decisions.js";
import { ownerOf, stepsByName } from "../../log/linked-steps.js";
import type { ClockChange, MachineSteps, Step } from "../../log/machine-steps.js";
import { decodePayload } from "../../tree/protocol/payloads/payload.js";
import type { Asked, Gone, Opened, Outcome, Proposal, Proposed, Push, Renewal, Renewed } from "./host-contract.js";
import { firstNotices } from "./messenger.js";
import { surface, withCode } from "../../base/mishaps.js";

export type Machine = LogMachine<unknown, unknown, unknown>;

/** What follows from a decision once it counts. */
export interface Consequences {
  readonly notices: readonly Notice<Told>[];
  /** For the host itself: nobody keeps them. */
  readonly own: readonly Push[];
  readonly alarms: readonly ServiceAlarm[];
  /** Leases that it has ended. */
  readonly ended: readonly string[];
}

export interface ServiceAlarm extends AlarmChange {
  readonly service: string;
}

/** What a new holder finds. */
export interface Estate {
  readonly leases: readonly (readonly [name: string, lease: Lease])[];
  /** What earlier hosts measured of those leases. */
  readonly silence: Silence;
  readonly consequences: Consequences;
  /** Who watches the store. */
  readonly watches: readonly StoreWatch[];
}

interface Followed {
  readonly changes: readonly Change[];
  readonly consequences: Consequences;
}

export type With<Result> = { readonly consequences: Consequences; readonly result: Result };
/** Returns a proposal's request as its machine is to see it. With `isKept`, even an outcome without changes is stored. */
export type Prepare = (tables: Tables) => { readonly request: unknown; readonly isKept?: boolean };
type Steps = MachineSteps<unknown, unknown, unknown>;

const NOTHING: Consequences = Object.freeze({ notices: [], own: [], alarms: [], ended: [] });

export const GONE: Gone = Object.freeze({ status: "gone" });

/** Its client gives the lease up, which then runs out: until then, what the log still knows of it stays held. */
const FORGOTTEN: Gone = Object.freeze({
  status: "gone",
  why: "the log has lost decisions that this process had seen, as after a restore from a backup or a loss of power",
});

export class HostDecisions {
  readonly #services: ReadonlyMap<string, Steps>;

  constructor(machines: readonly Machine[]) {
    this.#services = stepsByName(machines);
  }

  /** The first decision of a term. @throws LogTooNewError */
  begin(log: string, term: Succession): Decide<Estate> {
    return (tables, facts) => {
      const begun = Array.from(this.#services, ([service, steps]) => ({ service, ...steps.begin(log, tables, facts) }));
      const leases = Array.from(allLeases(tables));
      const notices = leases.flatMap(([lease]) => untold(tables, lease, 0).map((content) => ({ lease, content })));
      const alarms = begun.flatMap(({ service, result }) => result.map((alarm) => ({ ...alarm, service })));
      const { silence, changes: takenOver } = takeOverSilence(tables, term);
      const changes = [...begun.flatMap((each) => each.changes ?? []), ...takenOver, ...takeOverConfined(tables, term)];
      const watches = this.#watches(tables, facts);
      const consequences = { ...NOTHING, notices, alarms };
      return { changes, maySpanRecords: true, result: { leases, silence, watches, consequences } };
    };
  }

  /** The wall clock has changed. Returns the alarms whose timers must be set again. */
  review(change: ClockChange): Decide<readonly ServiceAlarm[]> {
    return (tables, facts) => {
      const all = Array.from(this.#services, ([service, steps]) => ({
        service,
        ...steps.review(tables, change, facts),
      }));
      const alarms = all.flatMap(({ service, result }) => result.map((alarm) => ({ ...alarm, service })));
      return { changes: all.flatMap((each) => each.changes ?? []), maySpanRecords: true, result: alarms };
    };
  }

  #watches(tables: Tables, facts: Facts): readonly StoreWatch[] {
    const asked = { request: { type: "store.watches" }, lease: STORE_HOST, caller: null };
    const answer = this.#stepsOf("store").decide(tables, asked, facts).result.answer as StoreAnswer;
    return answer.type === "store.watches" ? answer.watches : [];
  }

  /** Null if the node has asked for a later lease since. */
  open(asked: Lease): Decide<With<Omit<Opened, "status"> | null>> {
    return (tables, facts) => {
      const opened = openLease(tables, asked, facts);
      if (opened === null) return only(null);
      const { changes, lease, leaseMs, replaced } = opened;
      const end = replaced === null ? only(null) : this.#end(tables, replaced, { ...facts, isLeaseReplaced: true });
      return {
        changes: [...(end.changes ?? []), ...changes, ...resetSilence(tables, lease)],
        maySpanRecords: true,
        result: { consequences: end.result.consequences, result: { lease, leaseMs } },
      };
    };
  }

  /** What the client has not heard, and how long its lease is. */
  renew({ lease, told, seen, wantedMs }: Renewal, caller: string | null): Decide<Renewed | Gone> {
    return heard<Renewed | Gone>(lease, (tables) => {
      const present = leaseOf(tables, lease);
      if (present?.path !== caller) return { result: GONE };
      if (isAhead(tables, lease, told, seen)) return { result: FORGOTTEN };
      const changes = [...confirmTold(tables, lease, told), ...lengthenLease(tables, lease, wantedMs)];
      return {
        changes,
        result: {
          status: "renewed",
          notices: firstNotices(untold(tables, lease, told)),
          leaseMs: Math.max(present.leaseMs, wantedMs),
        },
      };
    });
  }

  propose(
    proposed: Proposed,
    proposal: Proposal,
    caller: string | null,
    prepare?: Prepare,
  ): Decide<With<Outcome | Gone>> {
    return heard(proposed.lease, (tables, facts) => {
      const { lease, knownBelow, told, seen } = proposed;
      const [number, service, bytes] = proposal;
      if (leaseOf(tables, lease)?.path !== caller) return only(GONE);
      if (isAhead(tables, lease, told, seen)) return only(FORGOTTEN);
      const repetition = repetitionOf(tables, lease, number);
      // Nobody waits for the answer to an old one.
      if (repetition !== null) return only(repetition.type === "old" ? GONE : (repetition.outcome as Outcome));
      const { request, isKept = false } = prepare?.(tables) ?? { request: decodePayload(bytes, "request") };
      // No machine checks a confined child's request to a service that the root lacks.
      const refuse = this.#services.has(service) ? undefined : (facts as GuardedFacts).refuse;
      const refusal = refuse?.(service, tables, { request, lease, caller }) ?? null;
      if (refusal !== null) return only({ status: "refused", refusal } as const);
      const decided = this.#stepsOf(service).decide(tables, { request, lease, caller }, facts);
      const { changes = [], maySpanRecords = false, result: step } = decided;
      // What has changed nothing may be decided again.
      if (changes.length + step.notices.length === 0 && !isKept) return only(outcomeOf(step));
      const outcome = { status: "answered", answer: step.answer, isKept: true } as const;
      const kept = keepOutcome(tables, { lease, number, knownBelow, outcome });
      const { changes: own, consequences } = followed(tables, service, decided, facts);
      const all = own.concat(kept, confirmTold(tables, lease, told));
      return { changes: all, maySpanRecords, result: { consequences, result: outcome } };
    });
  }

  /** The decision throws a TypeError for a request that changes something. */
  ask({ service, request }: Asked, caller: string | null): Decide<Outcome> {
    return (tables, facts) => {
      const known = {
        ...facts,
        leaseMsOf: (lease: string) => leaseOf(tables, lease)?.leaseMs ?? 0,
      };
      const { changes = [], result } = this.#stepsOf(service).decide(tables, { request, lease: "", caller }, known);
      if (changes.length > 0) throw new TypeError(`${service} is to be asked this under a lease`);
      return { result: outcomeOf(result) };
    };
  }

  /** A request of the host itself. */
  own({ service, request }: Asked): Decide<With<Outcome>> {
    return (tables, facts) => {
      const decided = this.#stepsOf(service).decide(tables, { request, lease: "", caller: null }, facts);
      return decisionOf(followed(tables, service, decided, facts), outcomeOf(decided.result));
    };
  }

  /** A client was silent for too long, or has certainly ended. */
  expire(lease: string, isRestart = false): Decide<With<null>> {
    return (tables, facts) => {
      const known: RestartFacts = { ...facts, isRestart };
      return this.#end(tables, lease, known);
    };
  }

  /** A node gives its lease back. */
  leave(lease: string, caller: string | null): Decide<With<null>> {
    return (tables, facts) =>
      leaseOf(tables, lease)?.path === caller
        ? this.#end(tables, lease, { ...facts, isLeaseReturned: true })
        : only(null);
  }

  /** The host's own node ends. Another process at the same path, such as a root that was cut off, keeps its lease. */
  leaveOwn({ boot, path }: { readonly boot: string; readonly path: string }): Decide<With<null>> {
    return (tables, facts) => this.leave(leaseOfBoot(tables, boot) ?? "", path)(tables, facts);
  }

  /** Logs the silence that the host of this term has measured. */
  silent(silence: Silence, term: number): Decide<null> {
    return (tables) => {
      const isOpen = (lease: string): boolean => leaseOf(tables, lease) !== undefined;
      return { changes: logSilence(tables, silence, { term, isOpen }), maySpanRecords: true, result: null };
    };
  }

  /** The leases of these nodes: of those below whoever says so. */
  leasesOf(boots: readonly string[], witness: string): Decide<readonly string[]> {
    return (tables) => {
      const leases = boots.map((boot) => leaseOfBoot(tables, boot) ?? "");
      return { result: leases.filter((lease) => leaseOf(tables, lease)?.path?.startsWith(`${witness}.`) === true) };
    };
  }

  leasesAt(path: string): Decide<readonly string[]> {
    return (tables) => ({
      result: [...allLeases(tables)].flatMap(([name, lease]) => (lease.path === path ? name : [])),
    });
  }

  ring({ service, key }: ServiceAlarm): Decide<With<null>> {
    return (tables, facts) =>
      decisionOf(followed(tables, service, this.#stepsOf(service).rang(tables, key, facts), facts), null);
  }

  /** As `ring`, for an alarm that is not set. */
  trigger(service: string, key: string): Decide<With<null>> {
    return (tables, facts) =>
      decisionOf(followed(tables, service, this.#stepsOf(service).trigger(tables, key, facts), facts), null);
  }

  /** The tree takes the client of a lease for dead. */
  doubt(lease: string): Decide<With<null>> {
    return (tables, facts) => {
      if (leaseOf(tables, lease) === undefined) return only(null);
      const all = this.#inAll(tables, facts, (steps) => steps.doubted(tables, lease, facts));
      return decisionOf(all, null);
    };
  }

  /** As `doubt`, for one service. */
  doubtIn(service: string, lease: string): Decide<With<null>> {
    return (tables, facts) => {
      if (leaseOf(tables, lease) === undefined) return only(null);
      return decisionOf(followed(tables, service, this.#stepsOf(service).doubted(tables, lease, facts), facts), null);
    };
  }

  /** Each service takes back what it kept of the lease. */
  #end(tables: Tables, lease: string, facts: Facts): Decided<With<null>> {
    if (leaseOf(tables, lease) === undefined) return only(null);
    const { changes, consequences } = this.#inAll(tables, facts, (steps) => {
      const { changes: own = [], result: step } = steps.left(tables, lease, facts);
      return { changes: own, result: { ...step, notices: step.notices.filter((notice) => notice.lease !== lease) } };
    });
    const ended = { ...consequences, ended: [lease] };
    return decisionOf({ changes: [...changes, ...endLease(tables, lease)], consequences: ended }, null);
  }

  /** One step of each service, as one. */
  #inAll(tables: Tables, facts: Facts, take: (steps: Steps) => Decided<Step<unknown, unknown>>): Followed {
    const parts = Array.from(this.#services, ([service, steps]) => {
      const decided = unlessItThrows(service, () => take(steps));
      return followed(tables, service, decided, facts);
    });
    return {
      changes: parts.flatMap(({ changes }) => changes),
      consequences: {
        notices: parts.flatMap(({ consequences }) => consequences.notices),
        own: parts.flatMap(({ consequences }) => consequences.own),
        alarms: parts.flatMap(({ consequences }) => consequences.alarms),
        ended: NOTHING.ended,
      },
    };
  }

  #stepsOf(service: string): Steps {
    const steps = this.#services.get(service);
    if (steps === undefined) throw withCode(new TypeError(`this host has no ${service}`), "UNKNOWN_SERVICE");
    return steps;
  }
}

/** Decides a request of a lease, and restarts the count of its silence in the same decision. */
function heard<Result>(lease: string, decide: Decide<Result>): Decide<Result> {
  return (tables, facts) => {
    const decided = decide(tables, facts);
    const reset = resetSilence(tables, lease);
    return reset.length === 0 ? decided : { ...decided, changes: [...(decided.changes ?? []), ...reset] };
  };
}

/** A service's own changes, followed by what it tells and wants to be woken for. */
function followed(tables: Tables, stepper: string, decided: Decided<Step<unknown, unknown>>, facts: Facts): Followed {
  const { notices, alarms } = decided.result;
  if (notices.length + alarms.length === 0) return { changes: decided.changes ?? [], consequences: NOTHING };
  const changes = [...(decided.changes ?? [])];
  const told: Notice<Told>[] = [];
  const own: Push[] = [];
  for (const notice of notices) {
    const { lease, content } = notice;
    const service = ownerOf(notice, stepper);
    if (lease === STORE_HOST) own.push({ service, content });
    for (const change of tell(tables, lease, { service, content }, facts)) {
      changes.push(change);
      told.push({ lease, content: { number: Number(change.key), service, content } });
    }
  }
  const named = alarms.map((alarm) => ({ service: ownerOf(alarm, stepper), key: alarm.key, afterMs: alarm.afterMs }));
  return { changes, consequences: { notices: told, own, alarms: named, ended: NOTHING.ended } };
}

/** A lease ends, or is doubted, for all other machines, whatever one of them does. */
function unlessItThrows(service: string, take: () => Decided<Step<unknown, unknown>>): Decided<Step<unknown, unknown>> {
  try {
    return take();
  } catch (error) {
    surface(error, `the machine ${service} failed at the end of a lease, or when its client became unreachable`);
    return { result: { notices: [], alarms: [] } };
  }
}

function decisionOf<Result>({ changes, consequences }: Followed, result: Result): Decided<With<Result>> {
  return { changes, maySpanRecords: true, result: { consequences, result } };
}

/** A decision that changes nothing. */
function only<Result>(result: Result): Decided<With<Result>> {
  return { result: { consequences: NOTHING, result } };
}

function outcomeOf({ answer, refusal }: Step<unknown, unknown>): Outcome {
  return refusal === undefined ? { status: "answered", answer } : { status: "refused", refusal };
}
