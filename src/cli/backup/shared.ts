/** What `backup`, `restore`, `raft init` and `raft recover` share: options, progress and the text of their results. */
import type { LogPosition } from "../../../machines/log/restored-state.js";
import { FractalTreeError, InvalidOptionError, InvalidPathError, RaftMemberError } from "../../base/errors.js";
import type { BackupInfo } from "../../log/backup/format.js";
import type { BackupProgress, ProgressOptions } from "../../log/backup/progress.js";
import { present } from "../../operations/observe/params.js";
import type { RaftClusterSettings } from "../../raft.js";
import { splitList } from "../../base/text-input.js";
import { environment } from "../environment.js";
import { formatBytes, formatCount, formatCounted } from "../format.js";
import { interruptible } from "../interruption.js";
import { OUTPUT_OPTIONS, TEXT, timeoutOf, UsageError } from "../usage.js";

export const COMMON_OPTIONS = { ...OUTPUT_OPTIONS, dir: TEXT, "timeout-ms": TEXT } as const;
export const JET_STREAM_OPTIONS = { domain: TEXT, "api-prefix": TEXT } as const;
export const CLUSTER_OPTIONS = { member: TEXT, members: TEXT, cluster: TEXT } as const;

export const EXIT_CODES = "Exit codes: 0 done, 1 failed or rejected, 2 bad arguments.";

const TIMEOUT_MS = 600_000;
const PROGRESS_EVERY_MS = 1_000;

type Flags<Options> = { readonly [Name in keyof Options]?: string | undefined };

/** Runs a command's work with progress on stderr, a timeout and Ctrl-C. Resolves to the exit code. @throws UsageError */
export async function runOperation(
  flags: { readonly "timeout-ms"?: string | undefined },
  usage: string,
  work: (options: Required<ProgressOptions>) => Promise<number>,
): Promise<number> {
  const timeoutMs = timeoutOf(flags, TIMEOUT_MS, usage);
  const { signal, exitCode, end } = interruptible();
  try {
    return await work({ timeoutMs, signal, onProgress: progressPrinter() });
  } catch (error) {
    if (error instanceof InvalidOptionError || error instanceof InvalidPathError)
      throw new UsageError(error.message, usage);
    if (error instanceof RaftMemberError && error.reason === "folderInUse") {
      const message = "the folder is in use, and was left as it is; stop its member first";
      throw new FractalTreeError(error.code, message, { cause: error });
    }
    if (!signal.aborted) throw error;
    console.error("fractal-tree: interrupted; run the command again");
    return exitCode();
  } finally {
    end();
  }
}

/** Rejects flags that would have no effect. @throws UsageError */
export function rejectFlags(flags: object, names: readonly string[], when: string, usage: string): void {
  const given = names.find((name) => name in flags);
  if (given !== undefined) throw new UsageError(`--${given} cannot be used ${when}`, usage);
}

/** @throws UsageError */
export function engineOf(flag: string | undefined, usage: string): "jetstream" | "raft" {
  const engine = flag ?? environment("FRACTAL_TREE_ENGINE") ?? "jetstream";
  if (engine === "jetstream" || engine === "raft") return engine;
  const hint =
    engine === "memory" ? "; only its own process can reach a memory log, with backupLog and restoreLog" : "";
  throw new UsageError(`--engine (or FRACTAL_TREE_ENGINE) must be jetstream or raft, got ${engine}${hint}`, usage);
}

export function jetStreamAddressOf(flags: Flags<typeof JET_STREAM_OPTIONS>): { domain?: string; apiPrefix?: string } {
  return present({ domain: flags.domain, apiPrefix: flags["api-prefix"] });
}

export function clusterOptionsOf({
  member,
  members,
  cluster,
}: Flags<typeof CLUSTER_OPTIONS>): Partial<RaftClusterSettings> {
  return present({ member, members: members === undefined ? undefined : splitList(members), cluster });
}

export function describeBackup({ log, createdAtMs, position, rows, bytes }: BackupInfo): string {
  const content = `${formatCounted(rows, "row")}, ${formatBytes(bytes)}`;
  return `the log ${log} as of ${new Date(createdAtMs).toISOString()} (${content}; ${describePosition(position)})`;
}

function describePosition({ index, token }: LogPosition): string {
  return `record ${formatCount(index)}, revisions up to ${token}`;
}

/** Says how to start the members of a folder that was just written. */
export function describeStart({ member, members, cluster }: RaftClusterSettings, dir: string): string {
  if (cluster === undefined) return `Start the log with dir: ${dir}${member === "main" ? "" : `, member: ${member}`}.`;
  const others = members.filter((each) => each !== member);
  return [
    "Give every member these options of raftLog, or put them under log: in the config file of serve:",
    `  members: [${members.join(", ")}]\n  cluster: ${cluster}`,
    `Start ${member} with the folder ${dir}${others.length === 0 ? "" : `, and ${others.join(", ")} with new, empty folders`}.`,
  ].join("\n\n");
}

function progressPrinter(): (progress: BackupProgress) => void {
  let printedMs = -Infinity;
  return ({ phase, bytes, totalBytes }) => {
    if (bytes !== totalBytes && performance.now() - printedMs < PROGRESS_EVERY_MS) return;
    printedMs = performance.now();
    console.error(`${phase}: ${formatBytes(bytes)}${totalBytes === null ? "" : ` of ${formatBytes(totalBytes)}`}`);
  };
}
