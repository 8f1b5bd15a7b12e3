/** What users say about a member, checked and completed once. */
import { resolve } from "node:path";
import { union } from "../../../machines/raft/configuration.js";
import { RAFT_PRESETS, type RaftSettings } from "../../../machines/raft/settings.js";
import { InvalidOptionError } from "../../base/errors.js";
import { folderPathOf } from "../folder-path.js";
import { callUser, surface, withCode } from "../../base/mishaps.js";
import {
  atLeast,
  callable,
  delay,
  flag,
  known,
  list,
  oneOf,
  positiveInteger,
  record,
  withMethods,
} from "../../base/option-checks.js";
import { assertToken } from "../../tree/protocol/path.js";
import type { Clock, Random } from "../../base/time/clock.js";
import { realClock } from "../../base/time/real-clock.js";
import { steadyClock } from "../../base/time/steady-clock.js";
import { assertTransport, type Transport } from "../../tree/transport/transport.js";

export interface RaftLogOptions extends Partial<RaftSettings> {
  /** This member's folder on a local disk; it is made if there is none. */
  readonly dir: string;
  /** This member's name. It belongs to the folder, and is never used with another one. @default "main", without `members` */
  readonly member?: string;
  /**
   * The founding members: the same list at every member and at every start, even after members have changed. A member that
   * is not among them waits until it is added. @default this member alone
   */
  readonly members?: readonly string[];
  /**
   * The cluster's id, from `fractal-tree raft init`, `raft recover` or `restore`. A new cluster of several members needs
   * one, because empty folders form no cluster. Members with another id are rejected. @default none
   */
  readonly cluster?: string;
  /**
   * Whether a single founder may begin with an empty folder. With false it fails to start, so a lost disk never looks like
   * a first start. @default true for a single founder without `cluster`
   */
  readonly bootstrap?: boolean;
  /** The way to other members, and for operators to this one; it stays the caller's. @default none: it is the only member */
  readonly transport?: Transport;
  /** Defaults of all times: `wan` has heartbeats of 100 ms, elections after 1 to 2 s, and a silence of 4 s. @default "lan" */
  readonly preset?: "lan" | "wan";
  /** How long a leader in this process may stall or be cut off before others take over, milliseconds. @default 500, with `wan` 4_000 */
  readonly silenceMs?: number;
  /** How long a silent process keeps its locks and tasks, in milliseconds. @default 10_000, with `wan` 30_000 */
  readonly leaseMs?: number;
  /**
   * The write-ahead log is rewritten when it has grown by so many bytes, and to twice its size.
   *
   * So the file can grow to several times the size of the data. The member acknowledges no write during the rewrite.
   *
   * @default 8_388_608
   */
  readonly checkpointBytes?: number;
  /**
   * Receives a warning when there has been no leader for seconds, when another member is rejected, and when this member
   * fails.
   *
   * The warning of a missing leader comes after about 5 seconds, or 32 with the preset `"wan"`.
   *
   * @default a warning of the process
   */
  readonly onWarning?: (warning: Error) => void;
  /** The source of time and timers, which tests replace with a virtual clock. @default the process's real time */
  readonly clock?: Clock;
  /**
   * The source of random numbers for ids and election timeouts, which tests replace with a seeded one.
   * @default Math.random
   */
  readonly random?: Random;
}

export interface ResolvedRaftOptions extends Required<
  Omit<RaftLogOptions, keyof RaftSettings | "transport" | "preset" | "cluster">
> {
  readonly transport: Transport | null;
  readonly cluster: string | null;
  readonly settings: RaftSettings;
  readonly recordBytesMax: number;
}

const TIMES = { lan: { silenceMs: 500, leaseMs: 10_000 }, wan: { silenceMs: 4_000, leaseMs: 30_000 } } as const;

/** What a frame takes besides its entries, with the longest names of a log and of all members. */
const FRAME_OVERHEAD_BYTES = 8_192;
/** That of a NATS server, so that a member which began alone can get company. */
const PAYLOAD_BYTES = 1_048_576;
export const MEMBERS_MAX = 11;

const OWN = [
  "dir",
  "member",
  "members",
  "transport",
  "preset",
  "silenceMs",
  "leaseMs",
  "checkpointBytes",
  "onWarning",
] as const;
const SETTINGS = Object.keys(RAFT_PRESETS.lan) as (keyof RaftSettings)[];

/** @throws InvalidOptionError, InvalidPathError */
export function resolveRaftOptions(options: RaftLogOptions): ResolvedRaftOptions {
  known("options", record("options", options), [...OWN, "cluster", "bootstrap", ...SETTINGS, "clock", "random"]);
  const { dir, transport = null, preset = "lan", clock = realClock, random = Math.random } = options;
  if (typeof dir !== "string" || dir === "") throw new InvalidOptionError("dir", dir, "the path of a folder");
  const times = TIMES[oneOf("preset", preset, ["lan", "wan"])];
  const recordBytesMax = payloadBytesOf(transport) - FRAME_OVERHEAD_BYTES;
  const settings = resolveSettings(options, RAFT_PRESETS[preset]);
  const { silenceMs = times.silenceMs, leaseMs = times.leaseMs, checkpointBytes = 8_388_608 } = options;
  atLeast("silenceMs", delay("silenceMs", silenceMs), "electionMaxMs", settings.electionMaxMs);
  const onWarning = callable("onWarning", options.onWarning ?? ((warning: Error) => surface(warning, "raftLog")));
  const membership = resolveMembers(options, settings);
  return {
    ...membership,
    ...resolveCluster(options, membership.members),
    dir: resolve(folderPathOf("dir", dir)),
    transport,
    settings: { ...settings, batchBytes: Math.min(settings.batchBytes, recordBytesMax) },
    recordBytesMax,
    silenceMs,
    leaseMs: delay("leaseMs", leaseMs),
    checkpointBytes: positiveInteger("checkpointBytes", checkpointBytes),
    onWarning: (warning) =>
      callUser(onWarning, withCode(warning, "RAFT_WARNING"), (thrown) =>
        surface(thrown, "onWarning of raftLog failed"),
      ),
    clock: steadyClock(withMethods("clock", clock, ["now", "setTimeout", "clearTimeout", "defer"])),
    random: callable("random", random),
  };
}

function payloadBytesOf(transport: Transport | null): number {
  if (transport === null) return PAYLOAD_BYTES;
  assertTransport(transport);
  atLeast("transport.maxPayloadBytes", transport.maxPayloadBytes, "what Raft needs", 2 * FRAME_OVERHEAD_BYTES);
  return transport.maxPayloadBytes;
}

function resolveMembers(options: RaftLogOptions, { membersMax }: RaftSettings) {
  const { member = options.members === undefined ? "main" : undefined, transport = null } = options;
  assertToken("member", member);
  const given = list("members", options.members ?? [member]);
  for (const each of given) assertToken("members", each);
  const members = union(given);
  if (members.length !== given.length || members.length === 0 || members.length > membersMax) {
    throw new InvalidOptionError("members", given.join(), `1 to ${membersMax} (membersMax) different names`);
  }
  if (transport === null && members.some((each) => each !== member)) {
    throw new InvalidOptionError("transport", options.transport, "given where there are other members");
  }
  return { member, members };
}

function resolveCluster(
  options: RaftLogOptions,
  members: readonly string[],
): Pick<ResolvedRaftOptions, "cluster" | "bootstrap"> {
  const mayBootstrap = options.cluster === undefined && members.length === 1;
  const { cluster, bootstrap = mayBootstrap } = options;
  if (cluster !== undefined) assertToken("cluster", cluster);
  if (flag("bootstrap", bootstrap) && !mayBootstrap)
    throw new InvalidOptionError(
      "bootstrap",
      bootstrap,
      'false with a cluster id or several members; "fractal-tree raft init" creates the cluster',
    );
  return { cluster: cluster ?? null, bootstrap };
}

function resolveSettings(options: RaftLogOptions, preset: RaftSettings): RaftSettings {
  const settings = { ...preset };
  for (const name of SETTINGS) {
    if (name === "leaseReads") settings[name] = flag(name, options[name] ?? preset[name]);
    else settings[name] = (name.endsWith("Ms") ? delay : positiveInteger)(name, options[name] ?? preset[name]);
  }
  const { heartbeatMs, electionMinMs, electionMaxMs, entriesMax, snapshotEvery, pendingMax, membersMax } = settings;
  atLeast("electionMinMs", electionMinMs, "2 × heartbeatMs", 2 * heartbeatMs);
  atLeast("electionMinMs", electionMinMs, "preVoteMs", settings.preVoteMs);
  atLeast("electionMaxMs", electionMaxMs, "electionMinMs + heartbeatMs", electionMinMs + heartbeatMs);
  atLeast("entriesMax", entriesMax, "snapshotEvery + pendingMax", snapshotEvery + pendingMax);
  if (membersMax > MEMBERS_MAX) throw new InvalidOptionError("membersMax", membersMax, `at most ${MEMBERS_MAX}`);
  return settings;
}
