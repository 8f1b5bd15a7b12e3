/**
 * Resolves `shop.feed` to `shop.replicas.<leader>.feed`, for the calls of a replica and the nodes below it.
 *
 * The root knows nothing of aliases. A call for an id that this replica has neither declared nor resolved goes to the root
 * first, and the election is read only if the root rejects it. The leader is remembered until a call misses it. Calls that
 * have not started wait here, in order. A call that may have started returns to its caller, who repeats it if it is idempotent.
 *
 * A call in flight may still come back unstarted. So no call goes to a new destination while one is in flight to the last.
 */
import { exponentialDelayMs } from "../../../../machines/state/exponential-delay.js";
import { CANCELLED_UNSENT, type OutgoingCall } from "../../calls/call-entry.js";
import { type CallSink, copyOutcome, isMissing, type Outcome, refused } from "../../calls/call.js";
import { CLIENTS_ID } from "../../protocol/client-path.js";
import { TICKET_REQUEST } from "../../protocol/direct.js";
import { lastToken, pathBelow, rootOf, splitTarget } from "../../protocol/path.js";
import type { NodeCore } from "../core/core.js";
import { refusalBy } from "./authorization.js";
import { FOLLOW_MACHINE, isBuiltIn } from "./built-in-lane.js";
import type { Destination, Way } from "./way.js";

export interface AliasPort {
  readonly core: NodeCore;
  readonly owned: { isSingleton(id: string): boolean; leads(id: string): boolean };
  readonly work: { wayToNode(path: string, name: string): Destination };
}

type LeaderOf = (id: string, signal: AbortSignal) => Promise<string | null>;

interface Alias {
  readonly id: string;
  /** The path of the replica that runs the singleton; null until it is read again. */
  leader: string | null;
  wasResolved: boolean;
  /** Each with the function that cancels its timer. */
  readonly waiting: Map<AliasCall, () => void>;
  /** The path of the root or the replica to which the calls in flight were sent. */
  destination: string;
  readonly inFlight: Set<AliasCall>;
  /** Reads of the election since a call last arrived. */
  reads: number;
  /** Cancels the read in flight, or the pause before it. */
  stopReading: (() => void) | null;
}

interface AliasCall {
  readonly call: OutgoingCall;
  /** The singleton's id, and the path below it if there is one. */
  readonly target: string;
  readonly id: string;
  readonly number: number;
  /** Why it has not started yet. */
  refusal: Outcome;
  cancel: () => void;
}

const NO_LEADER = refused("UNAVAILABLE", "no replica is known to run the singleton");

const AWAY: ReadonlySet<string> = new Set(["UNAVAILABLE", "DRAINING", "NOT_READY"]);

const PAUSE_MIN_MS = 5;
const PAUSE_MAX_MS = 250;

export class SingletonAliases implements Way {
  readonly #port: AliasPort;
  readonly #leaderOf: LeaderOf;
  readonly #root: string;
  readonly #poolId: string;
  readonly #aliases = new Map<string, Alias>();
  readonly #calls = new Map<CallSink, AliasCall>();
  #count = 0;

  constructor(port: AliasPort, leaderOf: LeaderOf) {
    this.#port = port;
    this.#leaderOf = leaderOf;
    this.#root = rootOf(port.core.path);
    this.#poolId = splitTarget(splitTarget(port.core.path).rest).childId;
  }

  /** Whether the path may be an alias. Operators' calls and direct routes need a node's real path. */
  takes(path: string, name: string): boolean {
    const { childId } = splitTarget(pathBelow(this.#root, path) ?? "");
    if (childId === "" || childId === this.#poolId || childId === CLIENTS_ID) return false;
    return isBuiltIn(name) ? name === FOLLOW_MACHINE : name !== TICKET_REQUEST;
  }

  submit(call: OutgoingCall, path: string): void {
    const { core, owned } = this.#port;
    const target = splitTarget(path).rest;
    const id = splitTarget(target).childId;
    const entry: AliasCall = { call, target, id, number: this.#count++, refusal: NO_LEADER, cancel: () => {} };
    this.#calls.set(call.sink, entry);
    const alias = this.#aliasOf(id);
    if (!this.#isSingleton(id)) return this.#sendToRoot(entry, alias);
    if (alias.waiting.size >= 2 * core.options.linkQueueMax) {
      return this.#settle(
        entry,
        refused("OVERLOADED", `${alias.waiting.size} calls already wait for the singleton ${id}`),
      );
    }
    call.sink.sent?.();
    const leader = owned.leads(id) ? core.path : alias.leader;
    if (leader === null || alias.waiting.size > 0 || wouldOvertake(alias, leader)) this.#wait(entry);
    else this.#sendToLeader(entry, alias, leader);
  }

  cancel(_id: string, _target: string, sink: CallSink): void {
    this.#calls.get(sink)?.cancel();
  }

  #isSingleton(id: string): boolean {
    return this.#aliases.get(id)?.wasResolved === true || this.#port.owned.isSingleton(id);
  }

  #aliasOf(id: string): Alias {
    const known = this.#aliases.get(id);
    if (known !== undefined) return known;
    const alias: Alias = {
      id,
      leader: null,
      wasResolved: false,
      waiting: new Map(),
      destination: this.#root,
      inFlight: new Set(),
      reads: 0,
      stopReading: null,
    };
    this.#aliases.set(id, alias);
    return alias;
  }

  /** Callers choose the ids, so one that is not known as a singleton's is kept only while it has calls. */
  #forgetIfUnused(id: string): void {
    const alias = this.#aliases.get(id);
    if (alias === undefined || this.#isSingleton(id)) return;
    if (alias.waiting.size === 0 && alias.inFlight.size === 0) this.#aliases.delete(id);
  }

  /** `authorize` may allow a singleton's real path and reject its alias. */
  #sendToRoot(entry: AliasCall, alias: Alias): void {
    const { call } = entry;
    this.#send(entry, alias, this.#root, call.content, {
      sent: () => call.sink.sent?.(),
      settle: (outcome) => {
        const mayBeAlias = outcome.code === "FORBIDDEN" || isMissing(outcome, entry.id);
        if (outcome.status === "notStarted" && mayBeAlias) this.#missed(entry, outcome);
        else this.#settle(entry, outcome);
      },
    });
  }

  #sendToLeader(entry: AliasCall, alias: Alias, leader: string): void {
    // A link would keep an idempotent call for a child that may never return there.
    const content = entry.call.content.idempotent ? { ...entry.call.content, idempotent: false } : entry.call.content;
    this.#send(entry, alias, leader, content, {
      settle: (outcome) => {
        if (isMiss(outcome, leader, alias.id)) {
          alias.leader = null;
          return this.#missed(entry, refused("UNAVAILABLE", outcome.message));
        }
        alias.reads = 0;
        // The copy lacks the offer of a direct route, which would not follow a move.
        this.#settle(entry, outcome.direct === true ? copyOutcome(outcome) : outcome);
      },
    });
  }

  #send(
    entry: AliasCall,
    alias: Alias,
    parent: string,
    content: OutgoingCall["content"],
    answers: Omit<CallSink, "progress">,
  ): void {
    const { core, work } = this.#port;
    const { id, sink: caller } = entry.call;
    const { name, key, origin } = content;
    const path = `${parent}.${entry.target}`;
    const isFromBelow = key === undefined;
    const refusal = isFromBelow ? refusalBy(core, { caller: origin?.caller ?? null, path, name }) : null;
    if (refusal !== null) return answers.settle(refusal, id);
    const { way, target } = work.wayToNode(path, name);
    const sink: CallSink = {
      ...answers,
      progress: (value) => caller.progress(value, id),
      settle: (outcome) => {
        alias.inFlight.delete(entry);
        answers.settle(outcome, id);
      },
    };
    entry.cancel = () => {
      this.#calls.delete(caller);
      alias.inFlight.delete(entry);
      this.#forgetIfUnused(alias.id);
      way.cancel(id, target, sink);
    };
    alias.destination = parent;
    // A watch of a machine is a long poll, and has no place in the order.
    if (!isBuiltIn(name)) alias.inFlight.add(entry);
    way.submit({ id, target: "", content, sink }, target);
  }

  #missed(entry: AliasCall, refusal: Outcome): void {
    entry.refusal = refusal;
    const isCancelled = !this.#calls.has(entry.call.sink);
    if (isCancelled || this.#port.core.isOver) this.#settle(entry, refusal);
    else this.#wait(entry);
  }

  #wait(entry: AliasCall): void {
    const { core } = this.#port;
    const { deadlineAtMs, sendUntilMs = deadlineAtMs } = entry.call.content;
    const alias = this.#aliasOf(entry.id);
    const expire = (): void => {
      const { refusal } = entry;
      const isLate = !core.isOver && refusal.code === "UNAVAILABLE";
      this.#giveUp(entry, alias, isLate ? refused("DEADLINE_EXCEEDED", refusal.message) : refusal);
    };
    alias.waiting.set(entry, core.wait(expire, Math.max(1, Math.ceil(sendUntilMs - core.now()))));
    entry.cancel = () => this.#giveUp(entry, alias, CANCELLED_UNSENT);
    if (alias.stopReading === null) this.#readSoon(alias);
  }

  #stopWaiting(entry: AliasCall, alias: Alias): boolean {
    alias.waiting.get(entry)?.();
    return alias.waiting.delete(entry);
  }

  #giveUp(entry: AliasCall, alias: Alias, outcome: Outcome): void {
    if (!this.#stopWaiting(entry, alias)) return;
    if (alias.waiting.size === 0) {
      alias.stopReading?.();
      alias.stopReading = null;
    }
    this.#settle(entry, outcome);
  }

  #readSoon(alias: Alias): void {
    const pauseMs = alias.reads === 0 ? 0 : exponentialDelayMs(PAUSE_MIN_MS, PAUSE_MAX_MS, alias.reads);
    alias.reads++;
    alias.stopReading = this.#port.core.wait(() => void this.#read(alias), pauseMs);
  }

  async #read(alias: Alias): Promise<void> {
    const { core, owned } = this.#port;
    const reading = new AbortController();
    alias.stopReading = () => reading.abort();
    // A read waits through outages, and fails only if it is aborted, the node ends, or the root hosts no elections.
    const leader = owned.leads(alias.id) ? core.path : await this.#leaderOf(alias.id, reading.signal).catch(() => null);
    if (reading.signal.aborted) return;
    alias.stopReading = null;
    if (leader !== null) this.#resolved(alias, leader);
    else if (this.#isSingleton(alias.id) && !core.isLeaving) this.#readSoon(alias);
    else for (const entry of Array.from(alias.waiting.keys())) this.#giveUp(entry, alias, entry.refusal);
  }

  #resolved(alias: Alias, leader: string): void {
    alias.leader = leader;
    alias.wasResolved = true;
    if (wouldOvertake(alias, leader)) return this.#readSoon(alias);
    const inOrder = Array.from(alias.waiting.keys()).toSorted((one, other) => one.number - other.number);
    for (const entry of inOrder) if (this.#stopWaiting(entry, alias)) this.#sendToLeader(entry, alias, leader);
  }

  #settle({ call, id }: AliasCall, outcome: Outcome): void {
    this.#calls.delete(call.sink);
    this.#forgetIfUnused(id);
    call.sink.settle(outcome, call.id);
  }
}

function wouldOvertake({ destination, inFlight }: Alias, leader: string): boolean {
  return inFlight.size > 0 && destination !== leader;
}

/** Whether the call has not started because the singleton or its replica is away. An unknown node below it is no miss. */
function isMiss(outcome: Outcome, leader: string, id: string): boolean {
  if (outcome.status !== "notStarted") return false;
  return AWAY.has(outcome.code) || isMissing(outcome, id) || isMissing(outcome, lastToken(leader));
}
