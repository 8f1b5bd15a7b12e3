/** Logs that the processes keep themselves, on their own disks, and agree on by Raft: the engine's face. */
import type { RaftMemberError } from "../../base/errors.js";
import type { Log } from "../log.js";
import { known, record } from "../../base/option-checks.js";
import { assertPath } from "../../tree/protocol/path.js";
import { Errand, type RaftWaitOptions } from "./errand.js";
import { failures } from "./failures.js";
import { historyOf } from "./identity.js";
import { changeMembers, takeLeave, transferLeadership } from "./membership.js";
import { operationsBy, type Order, type RaftOperations } from "./operations.js";
import { answerOperators } from "./operator.js";
import { type RaftLogOptions, resolveRaftOptions } from "./options.js";
import { RaftMember } from "./raft-member.js";
import { BackupSource } from "./recovery/backup-source.js";
import { obstacleOf, type RaftStatus, statusOf } from "./status.js";
import { Folder } from "./storage/folder.js";

/** One member. It keeps every log of its tree, whether or not this process uses it. */
export interface RaftLog extends Log, RaftOperations, AsyncDisposable {
  /**
   * Resolves, with the reason, when it has ended and its folder is free: it was closed or removed, or its disk has
   * failed.
   *
   * `ready()` and the loop over `elect` throw the same error, and a root with `hosting(log)` stops.
   */
  readonly ended: Promise<RaftMemberError>;
  /**
   * Until it is in touch with a majority. Nothing needs this first: `elect` and `hosting` wait by themselves.
   *
   * @throws RaftMemberError, WaitTimeoutError that says who is missing
   */
  ready(options?: RaftWaitOptions): Promise<void>;
  /** Its own view, without asking anybody. @throws RaftMemberError */
  status(): Promise<RaftStatus>;
  /** Ends the terms in this process, hands over what it leads, and frees the folder. It stays a member. */
  close(): Promise<void>;
}

/** Longest election timeouts without a leader until a member says why. */
const WARNING_TIMEOUTS = 16;

/**
 * Makes this process a member of those that keep a tree's logs by Raft. What was answered is on the disks of a majority. With a
 * folder alone it is a durable log that needs no server.
 *
 * What is wrong with the folder is found later, as a `RaftMemberError`: `elect` and `ready()` throw it, and with `hosting`
 * it is the `cause` of the failed start.
 *
 * Create a cluster of several members first, with `fractal-tree raft init` or `initRaftCluster`.
 *
 * A process that calls this but not `elect` stores data and votes, but never becomes the root.
 *
 * @throws InvalidOptionError, InvalidPathError
 * @example
 * ```ts
 * const transport = await connectNats({ servers: "nats://127.0.0.1:4222", tree: "shop" });
 * await using log = raftLog({ cluster: "shop-1", member: "a", members: ["a", "b", "c"], dir: "data/a", transport });
 * for await (const term of elect("billing", { log })) {
 *   console.log(`term ${term.number}`);
 *   await term.ended;
 * }
 * ```
 */
export function raftLog(options: RaftLogOptions): RaftLog {
  const resolved = resolveRaftOptions(options);
  return raftLogOf(new RaftMember(resolved, new Folder(resolved, resolved.transport)));
}

export function raftLogOf(member: RaftMember): RaftLog {
  const { silenceMs, leaseMs, recordBytesMax } = member.options;
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => (closing ??= closeMember(member));
  const log: RaftLog = {
    ...operationsBy((order) => carryOut(member, order)),
    vouches: true,
    silenceMs,
    leaseMs,
    recordBytesMax,
    ended: member.ended,
    open: (name, reader) => {
      assertPath("name", name);
      return member.open(name, reader);
    },
    ready: (options = {}) => untilReady(member, options),
    status: () => status(member),
    close,
    [Symbol.asyncDispose]: close,
  };
  void member.started.then(() => attend(member, log));
  return log;
}

async function untilReady(member: RaftMember, options: RaftWaitOptions): Promise<void> {
  known("options", record("options", options), ["signal", "timeoutMs"]);
  const what = `the start of Raft member ${member.options.member}`;
  await new Errand(member, options).until({ what, isDone: () => member.rosterGroup.surePresence !== 0 });
}

async function status(member: RaftMember): Promise<RaftStatus> {
  await member.started;
  if (member.error !== null) throw member.error;
  return statusOf(member);
}

function carryOut(member: RaftMember, { verb, member: name, options }: Order): Promise<void> {
  const errand = new Errand(member, options);
  if (verb === "transfer") return transferLeadership(errand, { to: name, log: options.log });
  if (verb === "add") return changeMembers(errand, options.learner === true ? { learner: name } : { voter: name });
  return changeMembers(errand, { removed: name, ...(options.by !== undefined && { voter: options.by }) });
}

/** Answers operators, and says why there is no leader. */
function attend(member: RaftMember, log: Log): void {
  const { transport, member: name, cluster } = member.options;
  if (transport === null || !member.isRunning) return;
  const backups = new BackupSource(member, log);
  const subscription = answerOperators(transport, {
    member: name,
    cluster,
    history: () => historyOf(member.links.identity)?.id,
    status: () => status(member),
    carryOut: (order) => carryOut(member, order),
    readBackup: (request) => backups.read(request),
  });
  void member.ended.then(() => subscription.unsubscribe());
  void member.ended.then(() => backups.close());
  member.watchers.add(leaderWatch(member));
}

/** Warns once of each long time without a leader. */
function leaderWatch(member: RaftMember): () => void {
  const { clock, settings, onWarning, member: name } = member.options;
  let warnAtMs: number | null = null;
  return () => {
    if (!member.isRunning || member.rosterGroup.raft.leader !== null) warnAtMs = null;
    else warnAtMs ??= clock.now() + WARNING_TIMEOUTS * settings.electionMaxMs;
    if (warnAtMs === null || clock.now() < warnAtMs) return;
    warnAtMs = Infinity;
    onWarning(new Error(`Raft member ${name} waits: ${obstacleOf(member)}`));
  };
}

async function closeMember(member: RaftMember): Promise<void> {
  const error = failures.closed(member.options);
  member.dismissReaders(error);
  // Without a majority there is nobody to hand over to.
  if (member.isRunning) await takeLeave(new Errand(member, { timeoutMs: member.options.silenceMs })).catch(() => {});
  member.fail(error);
  await member.ended;
}
