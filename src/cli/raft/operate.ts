/** `fractal-tree raft status|add|remove|replace|transfer`: looks at running members, and changes them. */
import { raftOperator, type RaftOperator, type RaftStatus } from "../../raft.js";
import { CONNECTION_HELP, CONNECTION_OPTIONS, openTransport } from "../connection.js";
import { formatBytes, formatTable } from "../format.js";
import { FLAG, parseOptions, TEXT, UnknownArgumentError, UsageError } from "../usage.js";

export const OPERATOR_USAGE =
  "usage: fractal-tree raft status | add MEMBER | remove MEMBER | replace OLD NEW | transfer MEMBER  --tree NAME [options]";

export const OPERATOR_HELP = `With one of these verbs, it talks to the members that run in a tree:

  status            each member's role, and who leads which log
  add MEMBER        makes a process that runs a voter; with --learner, a member without a vote
  remove MEMBER     removes a member for good
  replace OLD NEW   both in one step, for a member that is dead
  transfer MEMBER   has it lead all groups; with --log NAME, that one

  --timeout-ms N    default: 2,000 for status, 30,000 for the others
  --json            one line of JSON

${CONNECTION_HELP}`;

const OPTIONS = { ...CONNECTION_OPTIONS, "timeout-ms": TEXT, log: TEXT, learner: FLAG, json: FLAG };

/** How many names follow each verb. */
const NAMES: ReadonlyMap<string, number> = new Map(
  Object.entries({ status: 0, add: 1, remove: 1, replace: 2, transfer: 1 }),
);

type Arguments = ReturnType<typeof parse>;

/** Resolves to the exit code. @throws UsageError, Error */
export async function operate(given: readonly string[]): Promise<number> {
  const args = parse(given);
  await using transport = await openTransport(args, OPERATOR_USAGE);
  if (args.verb === "status") return show(await raftOperator(transport).status(args.wait), args);
  const done = await change(raftOperator(transport), args);
  console.log(args.json === true ? JSON.stringify({ ok: true, done }) : done);
  return 0;
}

function parse([verb = "", ...rest]: readonly string[]) {
  const count = NAMES.get(verb);
  if (count === undefined) throw new UnknownArgumentError(`Unknown verb '${verb}'`, OPERATOR_USAGE);
  const names = rest.slice(0, count).filter((name) => !name.startsWith("--"));
  if (names.length < count)
    wrong(`${verb} needs ${count === 1 ? "a member's name" : "two members' names"} right after it`);
  const { "timeout-ms": timeout, ...options } = parseOptions(rest.slice(count), OPTIONS, OPERATOR_USAGE);
  if (options.learner !== undefined && verb !== "add") wrong("--learner is an option of add");
  if (options.log !== undefined && verb !== "transfer") wrong("--log is an option of transfer");
  if (timeout !== undefined && !(Number(timeout) >= 1)) wrong(`--timeout-ms must be a number >= 1, got ${timeout}`);
  const wait = timeout === undefined ? {} : { timeoutMs: Number(timeout) };
  return { ...options, verb, names, wait };
}

function wrong(what: string): never {
  throw new UsageError(what, OPERATOR_USAGE);
}

/** Resolves to what was done, in words. */
function change(operator: RaftOperator, { verb, names, wait, learner = false, log }: Arguments): Promise<string> {
  const [member = "", by = ""] = names;
  if (verb === "remove") return operator.remove(member, wait).then(() => `${member} is removed`);
  if (verb === "replace") return operator.replace(member, { ...wait, by }).then(() => `${by} has replaced ${member}`);
  if (verb === "add")
    return operator.add(member, { ...wait, learner }).then(() => `${member} is a ${learner ? "learner" : "voter"}`);
  return operator.transfer(member, log === undefined ? wait : { ...wait, log }).then(() => `${member} leads`);
}

function show(members: readonly RaftStatus[], { json }: Arguments): number {
  const leader = members.find(({ role }) => role === "leader");
  const ok = leader !== undefined && !haveSeveralLeaders(members);
  console.log(json === true ? JSON.stringify({ ok, members }) : toText(members, leader ?? (members[0] as RaftStatus)));
  return ok ? 0 : 1;
}

/** Two leaders of one cluster do not count: one of them is about to learn that it was deposed. */
function haveSeveralLeaders(members: readonly RaftStatus[]): boolean {
  const leaders = members.filter(({ role }) => role === "leader");
  return leaders.some((one) => leaders.some((other) => !areOfOneCluster(one, other)));
}

/** A member that has received nothing has no history yet. */
function areOfOneCluster(one: RaftStatus, other: RaftStatus): boolean {
  if (leadSeparately(one, other)) return false;
  return (
    one.cluster === other.cluster && (one.history === other.history || one.lastIndex === 0 || other.lastIndex === 0)
  );
}

/** Clusters that formed from empty folders have no id or history. Two leaders of one cluster differ in name and term. */
function leadSeparately(one: RaftStatus, other: RaftStatus): boolean {
  if (one === other || one.role !== "leader" || other.role !== "leader") return false;
  const shareVoter = one.voters.some((name) => other.voters.includes(name));
  return one.member === other.member || one.raftTerm === other.raftTerm || !shareVoter;
}

function toText(all: readonly RaftStatus[], shown: RaftStatus): string {
  const { voters, learners, logs, role, isChanging, cluster, rivals = [] } = shown;
  const views = all.filter((view) => areOfOneCluster(view, shown));
  const foreign = all.filter((view) => !areOfOneCluster(view, shown)).map(({ member }) => member);
  const members = Array.from(new Set([...voters, ...learners, ...views.map(({ member }) => member)]), (name) => {
    const view = views.find(({ member }) => member === name);
    const kind = voters.includes(name) ? "voter" : learners.includes(name) ? "learner" : "not added";
    return view === undefined
      ? [name, kind, "no answer"]
      : [name, kind, view.role, view.raftTerm, formatBytes(view.walBytes)];
  });
  const groups = Object.entries(logs).map(([name, { leader, raftTerm }]) => {
    const commits = views.map((view) => `${view.member} ${view.logs[name]?.commitIndex ?? "-"}`);
    return [name, leader ?? "none", raftTerm, commits.join(", ")];
  });
  return [
    formatTable([["MEMBER", "IS", "ROLE", "RAFT TERM", "ON DISK"], ...members]),
    ...(groups.length === 0 ? [] : [formatTable([["LOG", "LEADER", "RAFT TERM", "COMMITTED"], ...groups])]),
    ...(role === "leader" ? [] : [`There is no leader: a majority of ${voters.join(", ")} must run.`]),
    ...(isChanging ? ["A change of members is in progress."] : []),
    ...(cluster === undefined ? [] : [`The cluster's id is ${cluster}.`]),
    ...(foreign.length === 0 ? [] : [`Members of another cluster run in this tree: ${foreign.join(", ")}.`]),
    ...(haveSeveralLeaders(all) ? ["More than one cluster has a leader. Stop the members of all but one."] : []),
    ...rivals.map(
      (name) =>
        `${name} has the data of another restore, recovery or init. Keep its folder, and start it with a new, empty one.`,
    ),
  ].join("\n\n");
}
