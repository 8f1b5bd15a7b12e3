/**
 * The group in which members agree on themselves. It alone never rests: its heartbeats keep the presence of each process, and with
 * that all holders in it.
 *
 * RA19. A process is sure of its presence until a little less than its silence after it asked for a read that found it present.
 * RA20. The roster's voters change, and a member leaves it, only after all logs have the voters that are wanted.
 */
import { CLOCK_DRIFT } from "../../../machines/log/holding.js";
import { areSame, type Configuration, hasVotersOf, membersOf, type Way } from "../../../machines/raft/configuration.js";
import type { Entry, Message, Proposal } from "../../../machines/raft/messages.js";
import { RollCall } from "../../../machines/raft/roll-call.js";
import { Roster, type RosterCommand, type RosterFact } from "../../../machines/raft/roster.js";
import { fromJson, toJson } from "./codec.js";
import { Group, type GroupOptions, type GroupPort, type Proposed } from "./group.js";
import { randomNumber } from "./identity.js";
import { payloadOf, proposalOf } from "./proposals.js";

/** No log has this name. */
export const ROSTER = "";

/** Renewals that may be under way. */
const RENEWALS_MAX = 32;

export interface RosterPort extends GroupPort {
  /** Whether every log has the voters that are wanted. */
  readonly areLogsInShape: boolean;
  /** While it is true, this process begins no presence, and so writes to no log. */
  readonly isListeningForRivals: boolean;
  learn(fact: RosterFact): void;
  /** Other members are wanted, or the roster has others. */
  reshape(): void;
  /** This process has become sure or unsure of its presence. */
  reconsider(): void;
}

export class RosterGroup extends Group {
  readonly roster: Roster;
  readonly #port: RosterPort;
  readonly #boot: number;
  #configuration: Configuration;
  #rollCall: { readonly term: number; readonly call: RollCall } | null = null;
  /** The presence after which it has asked for a new one. */
  #arrivingOver = -1;
  #sure = { presence: 0, untilMs: -Infinity };
  #wasSure = false;
  #renewedTerm = 0;
  #isLeaving = false;

  constructor(port: RosterPort, options: Pick<GroupOptions, "saved" | "bootMs">) {
    const { members, random, transport, settings } = port.options;
    const alone = transport === null ? { isAbsent: () => true } : {};
    super(port, { ...options, ...alone, name: ROSTER, settings: { ...settings, leaseReads: false } });
    this.#port = port;
    this.#boot = randomNumber(random);
    this.#configuration = this.raft.log.configuration;
    this.roster = new Roster(members);
    for (const fact of factsOf(options.saved.snapshot.entries)) this.roster.set(fact);
  }

  /** The number of this process's presence; 0 while it has none. */
  get presence(): number {
    const latest = this.roster.presences.get(this.raft.id);
    return latest?.boot === this.#boot && !latest.isOver ? latest.number : 0;
  }

  /** The presence that certainly has not ended for anybody; 0 for none. */
  get surePresence(): number {
    const { presence, untilMs } = this.#sure;
    return !this.#isLeaving && this.#port.options.clock.now() < untilMs ? presence : 0; // RA19
  }

  /** Whether all that it has proposed has come back. */
  get isQuiet(): boolean {
    return this.proposals.isEmpty;
  }

  /** Whether the members are those that are wanted, here and so in all logs. */
  get isInShape(): boolean {
    const [configuration, { wanted }] = [this.raft.log.committedConfiguration, this.roster];
    return hasVotersOf(configuration, wanted) && areSame(configuration.learners, wanted.learners);
  }

  override get wakeAtMs(): number {
    let atMs = Math.min(super.wakeAtMs, this.#wasSure ? this.#sure.untilMs : Infinity);
    for (const presence of this.#rollCall === null ? [] : this.roster.presences.values()) {
      if (presence.member !== this.raft.id) atMs = Math.min(atMs, this.#rollCall?.call.dueAtMs(presence) ?? Infinity);
    }
    return atMs;
  }

  command(command: RosterCommand): void {
    this.propose(proposalFor(command));
  }

  /** Ends its presence, so that nobody waits for its silence. */
  leave(): void {
    this.#isLeaving = true;
    if (this.presence !== 0) this.command({ type: "expire", member: this.raft.id, number: this.presence });
  }

  override step(message: Message, nowMs: number): void {
    const { from, body } = message;
    if (body.type === "read" && this.#callAt(nowMs)?.hear(from, nowMs) === false) return; // RA14
    super.step(message, nowMs);
    if (body.type === "heartbeat") this.#renew(nowMs);
  }

  override turn(nowMs: number): void {
    const call = this.#callAt(nowMs);
    if (call !== null) this.#endSilent(call, nowMs);
    const isBeating = call !== null && nowMs >= this.raft.wakeAtMs;
    if (isBeating || this.#renewedTerm !== this.raft.term) this.#renew(nowMs);
    super.turn(nowMs);
    this.#arrive();
    this.#tellChanges();
  }

  protected get origin(): number {
    return this.#boot;
  }

  protected get way(): Way {
    const mayVotersChange = this.#port.areLogsInShape; // RA20
    const kept = mayVotersChange ? [] : membersOf(this.raft.log.configuration);
    return { wanted: this.roster.wanted, kept, mayVotersChange };
  }

  protected apply(entry: Proposed): void {
    const fact = this.roster.weigh(fromJson(payloadOf(entry)) as RosterCommand, entry.index);
    if (fact !== null) this.#learn(fact);
  }

  protected state(): readonly Entry[] {
    return this.roster.facts.map((fact) => ({ index: 0, term: 0, type: "snapshot", data: toJson(fact) }));
  }

  protected restore(state: readonly Entry[]): void {
    const facts = factsOf(state);
    for (const fact of facts) this.roster.set(fact);
    for (const fact of facts) this.#learn(fact);
  }

  #learn(fact: RosterFact): void {
    this.roster.set(fact);
    if (fact.type === "presence") {
      const nowMs = this.#port.options.clock.now();
      this.#rollCall?.call.changed(fact.presence.member, nowMs);
      if (fact.presence.number === this.presence) this.read(() => this.#renewed(nowMs));
    }
    this.#port.learn(fact);
  }

  #arrive(): void {
    if (this.presence !== 0 || this.#isLeaving || this.raft.leader === null || this.#port.isListeningForRivals) return;
    const { member, silenceMs } = this.#port.options;
    const over = this.roster.presences.get(member)?.number ?? 0;
    if (over === this.#arrivingOver) return;
    this.#arrivingOver = over;
    this.command({ type: "arrive", member, boot: this.#boot, silenceMs, over });
  }

  /** The question travels with the answer to a heartbeat, and is confirmed by the next one. */
  #renew(nowMs: number): void {
    if (this.raft.leader === null || this.reads.size >= RENEWALS_MAX || this.#sure.untilMs === Infinity) return;
    this.#renewedTerm = this.raft.term;
    this.reads.add(() => this.#renewed(nowMs), { isPatient: true });
  }

  /** Without a transport nobody else could take over. */
  #renewed(askedMs: number): void {
    const { silenceMs, transport } = this.#port.options;
    const untilMs = transport === null ? Infinity : askedMs + silenceMs * (1 - CLOCK_DRIFT); // RA19
    if (this.presence !== 0) this.#sure = { presence: this.presence, untilMs };
  }

  /** Null unless it leads. */
  #callAt(nowMs: number): RollCall | null {
    const { role, term, heardMs: formerMs } = this.raft;
    if (role !== "leader") return (this.#rollCall = null);
    if (this.#rollCall?.term === term) return this.#rollCall.call;
    const { silenceMs, settings } = this.#port.options;
    this.#rollCall = { term, call: new RollCall({ nowMs, formerMs, silenceMs, heartbeatMs: settings.heartbeatMs }) };
    return this.#rollCall.call;
  }

  /** Proposed once, and never to another leader: that one may have heard the member since. */
  #endSilent(call: RollCall, nowMs: number): void {
    call.look(nowMs);
    for (const presence of this.roster.presences.values()) {
      const { member, number } = presence;
      if (member === this.raft.id || nowMs < call.dueAtMs(presence)) continue;
      if (this.raft.propose(proposalFor({ type: "expire", member, number }), nowMs)) call.ending(member);
      else call.excuse(nowMs + this.#port.options.settings.heartbeatMs);
    }
  }

  #tellChanges(): void {
    const [{ configuration }, isSure] = [this.raft.log, this.surePresence !== 0];
    if (configuration !== this.#configuration) this.#port.reshape();
    if (isSure !== this.#wasSure) this.#port.reconsider();
    [this.#configuration, this.#wasSure] = [configuration, isSure];
  }
}

function proposalFor(command: RosterCommand): Proposal {
  return proposalOf("command", 0, toJson(command));
}

function factsOf(state: readonly Entry[]): readonly RosterFact[] {
  return state.map((entry) => fromJson((entry as Proposed).data) as RosterFact);
}
