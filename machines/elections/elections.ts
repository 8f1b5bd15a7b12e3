/**
 * Elections by name: of all who stand, one leads.
 *
 * EL1. At most one leads at a time; as long as somebody stands, somebody leads.
 * EL2. Tokens only grow, from leader to leader.
 * EL3. A leader leads until it withdraws or its lease ends: a greater priority counts at the next turn.
 */
import { Draft } from "../state/draft.js";
import type { Facts, LogMachine, Proposal, Refusal } from "../state/log-machine.js";
import { unknownRequest } from "../state/unknown-request.js";
import type {
  ElectionAnswer,
  ElectionCandidate,
  ElectionLeader,
  ElectionNotice,
  ElectionRefusal,
  ElectionRequest,
  ElectionsOptions,
} from "./requests.js";

type Limits = Required<ElectionsOptions>;
type Of<Type extends ElectionRequest["type"]> = Extract<ElectionRequest, { readonly type: Type }>;
type Outcome = ElectionAnswer | { readonly refusal: Refusal };

const DEFAULTS: Limits = { electionsMax: 256, candidatesMax: 1_000 };
const ELECTION_LENGTH_MAX = 512;
const SHOWN_MAX = 100;

/** Who leads which election, who stands for it, and who watches it; for each lease where it does. */
class Roll extends Draft<ElectionNotice> {
  leader(name: string): ElectionLeader | null {
    return (this.get("leaders", name) as ElectionLeader | undefined) ?? null;
  }

  *candidates(name: string): Iterable<ElectionCandidate> {
    for (const [, candidate] of this.entries(`stand ${name}`)) yield candidate as ElectionCandidate;
  }

  add(name: string, candidate: ElectionCandidate): void {
    this.set(`stand ${name}`, keyOf(candidate), candidate);
    this.set(`of ${candidate.lease}`, `${name}\n${candidate.candidate}`, true);
  }

  remove(name: string, candidate: Pick<ElectionCandidate, "lease" | "candidate">): void {
    this.delete(`stand ${name}`, keyOf(candidate));
    this.delete(`of ${candidate.lease}`, `${name}\n${candidate.candidate}`);
  }

  /** Tells all who watch. */
  lead(name: string, leader: ElectionLeader | null, lostLeader?: string): void {
    const cause = lostLeader === undefined ? {} : { lostLeader };
    this.set("leaders", name, leader ?? undefined);
    if (leader !== null) this.tell(leader.lease, { type: "election.won", name, leader, ...cause });
    for (const [lease] of this.entries(`watch ${name}`)) this.tell(lease, { type: "election.changed", name, leader });
  }

  watch(name: string, lease: string, isWatching: boolean): void {
    this.set(`watch ${name}`, lease, isWatching || undefined);
    this.set(`watched by ${lease}`, name, isWatching || undefined);
  }
}

export function createElections(
  options: ElectionsOptions = {},
): LogMachine<ElectionRequest, ElectionAnswer, ElectionNotice> {
  const limits: Limits = { ...DEFAULTS, ...options };
  return {
    name: "elections",
    version: 1,
    decide: (tables, proposal, facts) => {
      const roll = new Roll(tables);
      const outcome = answer(roll, proposal, facts, limits);
      return "refusal" in outcome ? outcome : roll.answering(outcome);
    },
    left: (tables, lease, facts) => endLease(new Roll(tables), lease, facts).effects,
    rang: () => ({}),
  };
}

function answer(
  roll: Roll,
  { request, lease, caller }: Proposal<ElectionRequest>,
  facts: Facts,
  limits: Limits,
): Outcome {
  if (request.type === "election.list")
    return { type: "election.listed", names: Array.from(roll.entries("leaders"), ([name]) => name) };
  const { name } = request;
  switch (request.type) {
    case "election.stand":
      return stand(roll, request, { lease, caller }, facts, limits);
    case "election.withdraw":
      withdraw(roll, name, { lease, candidate: request.candidate }, request.heir, facts);
      return { type: "election.withdrawn" };
    case "election.watch":
      roll.watch(name, lease, true);
      return { type: "election.watched", leader: roll.leader(name) };
    case "election.unwatch":
      roll.watch(name, lease, false);
      return { type: "election.unwatched" };
    case "election.describe": {
      const candidates = Array.from(roll.candidates(name)).slice(0, SHOWN_MAX);
      return { type: "election.described", leader: roll.leader(name), candidates };
    }
    default:
      return unknownRequest(request, "elections");
  }
}

function stand(
  roll: Roll,
  { name, candidate, priority }: Of<"election.stand">,
  { lease, caller }: Pick<ElectionCandidate, "lease" | "caller">,
  facts: Facts,
  limits: Limits,
): Outcome {
  const standing = { lease, candidate, caller, priority, sinceMs: facts.nowMs };
  const refusal = refuse(roll, name, standing, limits);
  if (refusal !== null) return { refusal };
  roll.add(name, standing);
  const leader = roll.leader(name) ?? { ...standing, token: facts.token() };
  if (roll.leader(name) === null) roll.lead(name, leader); // EL1
  return { type: "election.standing", leader };
}

function withdraw(
  roll: Roll,
  name: string,
  who: Pick<ElectionCandidate, "lease" | "candidate">,
  heir: string | null,
  facts: Facts,
  lostLeader?: string,
): void {
  roll.remove(name, who);
  const leader = roll.leader(name);
  if (leader === null || keyOf(leader) !== keyOf(who)) return; // EL3
  const next = nextOf(Array.from(roll.candidates(name)), heir);
  roll.lead(name, next === undefined ? null : { ...next, token: facts.token() }, lostLeader); // EL2
}

function nextOf(candidates: readonly ElectionCandidate[], heir: string | null): ElectionCandidate | undefined {
  const named = heir === null ? undefined : candidates.find(({ candidate }) => candidate === heir);
  return named ?? candidates.toSorted((one, other) => other.priority - one.priority)[0];
}

/** All of its candidates are gone before anybody is to follow. */
function endLease(roll: Roll, lease: string, facts: Facts): Roll {
  for (const [name] of roll.entries(`watched by ${lease}`)) roll.watch(name, lease, false);
  const stood = Array.from(roll.entries(`of ${lease}`), ([key]) => {
    const end = key.indexOf("\n");
    return { name: key.slice(0, end), candidate: key.slice(end + 1) };
  });
  for (const { name, candidate } of stood) roll.remove(name, { lease, candidate });
  for (const { name, candidate } of stood) withdraw(roll, name, { lease, candidate }, null, facts, candidate);
  return roll;
}

function refuse(
  roll: Roll,
  name: string,
  candidate: ElectionCandidate,
  { electionsMax, candidatesMax }: Limits,
): ElectionRefusal | null {
  const isNamed = name !== "" && name.length <= ELECTION_LENGTH_MAX && !name.includes("\n");
  if (!isNamed || !Number.isFinite(candidate.priority)) {
    const message = `an election needs a name of 1 to ${ELECTION_LENGTH_MAX} characters in one line, and candidates a finite priority`;
    return { code: "INVALID_ELECTION", message };
  }
  if (roll.get(`stand ${name}`, keyOf(candidate)) !== undefined) {
    const message = `${candidate.candidate} is already a candidate for ${name}: give each candidate of a process an id of its own`;
    return { code: "ALREADY_STANDING", message };
  }
  if (roll.size(`stand ${name}`) >= candidatesMax) {
    const message = `${name} has the maximum of ${candidatesMax} candidates (candidatesMax): watch it instead, or raise the limit at the host`;
    return { code: "TOO_MANY_CANDIDATES", message };
  }
  if (roll.leader(name) !== null || roll.size("leaders") < electionsMax) return null;
  const message = `${electionsMax} elections are held, as many as may (electionsMax): withdraw from some, or raise the limit at the host`;
  return { code: "TOO_MANY_ELECTIONS", message };
}

/** Leases are named by their host, without line breaks. */
function keyOf({ lease, candidate }: Pick<ElectionCandidate, "lease" | "candidate">): string {
  return `${lease}\n${candidate}`;
}
