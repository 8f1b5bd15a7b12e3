/**
 * Changes of members and of leaders. A call only has the roster agree on what is wanted; the leader of each group takes it there,
 * also if the caller dies. Every call may be made again.
 */
import { areSame, type Membership, union, without } from "../../../machines/raft/configuration.js";
import { RequestRefusedError } from "../../base/errors.js";
import type { Errand } from "./errand.js";
import type { Group } from "./group.js";
import type { RaftMember } from "./raft-member.js";

/** Who is to be what; whoever is not named stays what it is. */
export interface Change {
  readonly voter?: string;
  readonly learner?: string;
  readonly removed?: string;
}

/** Election timeouts that members have to answer in. */
const ANSWER_TIMEOUTS = 10;

export async function changeMembers(errand: Errand, change: Change): Promise<void> {
  const { member } = errand;
  await errand.catchUp();
  const coming = change.voter ?? change.learner;
  wishFor(member, change);
  if (coming !== undefined) await welcome(errand, coming);
  try {
    await agreeOn(errand, change);
    const what = "the change of members in all logs (it is committed, and continues)";
    await errand.until({ what, isDone: () => member.rosterGroup.isInShape });
  } catch (error) {
    if (change.removed !== member.options.member || member.error?.reason !== "removed") throw error;
  }
}

/** A misspelt name never becomes a member, and nobody gets a vote before it has shown that it can take part. */
async function welcome(errand: Errand, name: string): Promise<void> {
  const { roster } = errand.member.rosterGroup;
  if (roster.wanted.voters.includes(name)) return;
  if (!roster.wanted.learners.includes(name)) {
    await greet(errand, name);
    await agreeOn(errand, { learner: name });
  }
  await errand.until({ what: `the arrival of the learner ${name}`, isDone: () => roster.isPresent(name) });
}

async function greet(errand: Errand, name: string): Promise<void> {
  const { options } = errand.member;
  if (options.transport === null)
    refuse("NO_TRANSPORT", `${name} cannot be reached; start this member with a transport`);
  if (await doesMajorityAnswer(errand, [name])) return;
  refuse("NOT_RUNNING", `${name} does not answer; start it first, with members ${JSON.stringify(options.members)}`);
}

/** Asks them now: a presence outlasts its process for a while. */
async function doesMajorityAnswer(errand: Errand, names: readonly string[]): Promise<boolean> {
  const { links, options } = errand.member;
  const sinceMs = options.clock.now();
  const silent = (): string[] => names.filter((each) => each !== options.member && links.heardMs(each) <= sinceMs);
  const areEnough = (): boolean => 2 * silent().length < names.length;
  await errand.until({
    what: `an answer of ${names.join(", ")}`,
    isDone: () => areEnough() || options.clock.now() > sinceMs + ANSWER_TIMEOUTS * options.settings.electionMaxMs,
    ask: () => silent().forEach((each) => links.ping(each)),
  });
  return areEnough();
}

/** Of two wishes at the same time one counts; the other is worked out anew. */
async function agreeOn(errand: Errand, change: Change): Promise<void> {
  const { rosterGroup } = errand.member;
  const { roster } = rosterGroup;
  for (;;) {
    const wish = wishFor(errand.member, change);
    if (areSame(wish.voters, roster.wanted.voters) && areSame(wish.learners, roster.wanted.learners)) return;
    if (!(await doesMajorityAnswer(errand, wish.voters))) {
      refuse("NO_MAJORITY", `no majority of ${wish.voters.join(", ")} runs; start or remove those that are down first`);
    }
    rosterGroup.command({ type: "want", ...wish });
    const what = "the agreement on other members (it may still come)";
    await errand.until({ what, isDone: () => roster.wanted.version !== wish.version });
  }
}

/** @throws RequestRefusedError */
function wishFor({ rosterGroup, options }: RaftMember, { voter, learner, removed }: Change): Membership {
  const { wanted, former } = rosterGroup.roster;
  const { membersMax } = options.settings;
  const all = union(wanted.voters, wanted.learners);
  const used = given(voter, learner).find((each) => former.includes(each));
  if (used !== undefined) refuse("NAME_USED", `${used} was removed; a new member needs a new name`);
  if (removed !== undefined && !union(all, former).includes(removed)) {
    refuse("UNKNOWN_MEMBER", `${removed} is not among the members ${all.join(", ")}`);
  }
  const voters = union(without(wanted.voters, given(learner, removed)), given(voter));
  const learners = union(without(wanted.learners, given(voter, removed)), given(learner));
  if (voters.length === 0) refuse("LAST_VOTER", "no voting member would be left; add another member first");
  if (Math.max(voters.length, learners.length) > membersMax) {
    refuse(
      "TOO_MANY_MEMBERS",
      `${membersMax} voters and as many learners are the limit (membersMax); remove one first`,
    );
  }
  return { voters, learners, version: wanted.version };
}

/** Of one log, or of all groups. */
export async function transferLeadership(
  errand: Errand,
  { to, log }: { readonly to: string; readonly log: string | undefined },
): Promise<void> {
  await errand.catchUp();
  const { rosterGroup, logs, groups } = errand.member;
  const { voters } = rosterGroup.roster.wanted;
  if (!voters.includes(to)) refuse("UNKNOWN_MEMBER", `${to} is not among the voters ${voters.join(", ")}`);
  if (!rosterGroup.roster.isPresent(to)) refuse("NOT_RUNNING", `${to} is down; start it, or name another voter`);
  let left = log === undefined ? groups : [logs.get(log) ?? refuse("UNKNOWN_LOG", `there is no log ${log}`)];
  await errand.until({
    what: `the leadership of ${to}`,
    isDone: () => (left = left.filter(({ raft }) => raft.leader !== to)).length === 0,
    ask: () => left.forEach((group) => group.transfer(to)),
  });
}

/** Before it ends: nobody is to wait for its silence, nor for an election. Its vote may be needed until others lead. */
export async function takeLeave(errand: Errand): Promise<void> {
  const { rosterGroup, groups } = errand.member;
  if (rosterGroup.raft.leader === null || errand.member.options.transport === null) return;
  const led = groups.filter((group) => heirOf(group) !== undefined);
  rosterGroup.leave();
  await errand.until({
    what: "the handover",
    isDone: () => rosterGroup.isQuiet && led.every(({ raft }) => raft.leader !== null && raft.leader !== raft.id),
    ask: () => led.forEach((group) => given(heirOf(group)).forEach((heir) => group.transfer(heir))),
  });
}

function heirOf({ raft }: Group): string | undefined {
  return raft.leadership?.bestHeir;
}

function given(...names: readonly (string | undefined)[]): readonly string[] {
  return names.filter((name) => name !== undefined);
}

function refuse(code: string, message: string): never {
  throw new RequestRefusedError({ code, message });
}
