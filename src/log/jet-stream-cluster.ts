/** Interprets what a server reports about the copies of a stream. */

export interface ClusterInfo {
  /** Missing outside a cluster. */
  readonly name?: string;
  readonly leader?: string;
  readonly replicas?: readonly Follower[];
}

interface Follower {
  readonly name: string;
  readonly current: boolean;
  readonly offline?: boolean;
  /** The time since its last message, in nanoseconds; 0 for never. */
  readonly active: number;
}

/** The fewest copies that stay available without one of their servers. */
export const SAFE_REPLICAS = 3;

/** Followers answer their leader each second. */
const SILENT_NS = 3e9;

/** Returns the servers that the stream's leader does not hear. */
export function silentServers({ replicas = [] }: ClusterInfo = {}): readonly string[] {
  return replicas.filter(isSilent).map(({ name }) => name);
}

/** Returns the servers that are silent or still catching up. */
export function laggingServers({ replicas = [] }: ClusterInfo = {}): readonly string[] {
  return replicas.filter((each) => isSilent(each) || !each.current).map(({ name }) => name);
}

/** Whether the stream has a leader that hears a majority. Any other report can come from an outdated copy. */
export function hasQuorum(replicas: number, cluster: ClusterInfo | undefined): boolean {
  if (replicas <= 1) return true;
  return Boolean(cluster?.leader) && silentServers(cluster).length < replicas / 2;
}

/** Returns the command that changes a stream's number of copies. */
export function replicateCommand(stream: string, replicas = SAFE_REPLICAS): string {
  return `nats stream edit ${stream} --replicas ${replicas}`;
}

/** A server that was killed is not reported as offline for minutes. */
function isSilent({ offline = false, current, active }: Follower): boolean {
  return offline || active > SILENT_NS || (active === 0 && !current);
}
