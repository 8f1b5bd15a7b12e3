/**
 * Which shard an actor belongs to, and which host is to own a shard. Every host computes the placement from the same
 * list of hosts, so no process has to assign shards.
 *
 * AP1. The placement depends only on the list. Hosts with the same machine version differ by at most one shard.
 * AP2. A shard goes to the host that weighs most with it and has capacity (rendezvous hashing), so few shards move
 *      when a host joins or leaves.
 * AP3. A shard that a newer machine version has owned goes to an older host only if no such newer host is eligible.
 * AP4. A host that starts or leaves is eligible only while no serving host is. It decides that itself.
 */
import { hashOf } from "../pools/choice.js";
import { type HostEntry, isStarting, ownersOf, type VersionFloor } from "./hosts.js";

/** Negative if `left` is the older machine version. */
export type VersionOrder = (left: string, right: string) => number;

/** The shard of an actor. The result is part of the stored format, and must never change. */
export function shardOf(id: string, shards: number): number {
  return (hashOf(id) >>> 0) % shards;
}

/** For each shard, the path of the host that is to own it. Empty if no host is eligible. */
export function placeShards(hosts: readonly HostEntry[], shards: number, order: VersionOrder): readonly string[] {
  const eligible = hosts.filter(({ isEligible }) => isEligible).toSorted((a, b) => (a.path < b.path ? -1 : 1)); // AP1
  if (eligible.length === 0) return [];
  const floors = floorsOf(hosts, shards, order);
  const newestFirst = [...new Set(eligible.map(({ version }) => version))].toSorted((a, b) => order(b, a));
  const placement = new Placement(shards, eligible);
  for (const [place, version] of newestFirst.entries()) {
    const older = newestFirst[place + 1];
    const needsVersion = (shard: number): boolean => {
      const floor = floors[shard];
      return older === undefined || (floor !== undefined && order(floor, older) > 0); // AP3
    };
    placement.assign(
      placement.unassigned().filter(needsVersion),
      eligible.filter((host) => order(host.version, version) >= 0),
    );
  }
  return placement.paths;
}

/**
 * Whether a host is to be eligible, as far as its phase goes (AP4). `host.isEligible` is the previous result.
 *
 * A host that has shards keeps them from others that start or leave. Starting hosts that stepped in together leave all
 * shards to one of them, because a replica rejects the others' calls until its critical children run. A host whose
 * start calls actors takes them from one whose start does not, which may be waiting for a lock of that start.
 *
 * `earlier` has the paths of the hosts that the root listed before this one. One of them that starts may be claiming the
 * shards already, before its report says so.
 */
export function wantsShards(
  host: Pick<HostEntry, "path" | "phase" | "isEligible">,
  others: readonly HostEntry[],
  earlier: readonly string[] = [],
): boolean {
  if (host.phase === "serving") return true;
  const mayStepIn = ({ path, phase }: HostEntry): boolean => isStarting(phase) && earlier.includes(path);
  if (host.phase === "starting" && !host.isEligible && others.some(mayStepIn)) return false;
  const goesFirst = (other: HostEntry): boolean => {
    if (other.phase === "serving") return true;
    if (isStarting(host.phase) && isStarting(other.phase) && host.phase !== other.phase)
      return other.phase === "calling";
    return !host.isEligible || (isStarting(host.phase) && other.path < host.path);
  };
  return !others.some((other) => other.isEligible && goesFirst(other));
}

class Placement {
  readonly paths: string[];
  readonly #loads = new Map<string, number>();
  readonly #share: number;

  constructor(shards: number, hosts: readonly HostEntry[]) {
    this.paths = Array.from({ length: shards }, () => "");
    this.#share = Math.floor(shards / hosts.length);
  }

  unassigned(): readonly number[] {
    return [...this.paths.keys()].filter((shard) => this.paths[shard] === "");
  }

  /** Fills the hosts up to their fair share, heaviest pair first, and raises the limit for the shards that remain (AP2). */
  assign(shards: readonly number[], hosts: readonly HostEntry[]): void {
    let pairs = shards
      .flatMap((shard) => hosts.map(({ path }) => ({ shard, path, weight: hashOf(`${shard} ${path}`) })))
      .toSorted((a, b) => b.weight - a.weight);
    for (let limit = this.#share; pairs.length > 0; limit++) {
      for (const { shard, path } of pairs) {
        const load = this.#loads.get(path) ?? 0;
        if (this.paths[shard] !== "" || load >= limit) continue;
        this.paths[shard] = path;
        this.#loads.set(path, load + 1);
      }
      pairs = pairs.filter(({ shard }) => this.paths[shard] === "");
    }
  }
}

/** For each shard, the newest machine version that is known to have owned it. */
function floorsOf(hosts: readonly HostEntry[], shards: number, order: VersionOrder): readonly (string | undefined)[] {
  const floors = ownersOf(hosts, shards).map((owner) => owner?.host.version);
  for (const [version, raised] of hosts.flatMap((host) => host.floors)) {
    for (const shard of raised) {
      const floor = floors[shard];
      if (shard < shards && (floor === undefined || order(version, floor) > 0)) floors[shard] = version;
    }
  }
  return floors;
}

/** The floors for a host's next report, so that they outlive the owners. Empty unless older hosts are still there. */
export function floorsToReport(
  hosts: readonly HostEntry[],
  shards: number,
  order: VersionOrder,
): readonly VersionFloor[] {
  const byVersion = new Map<string, number[]>();
  for (const [shard, floor] of floorsOf(hosts, shards, order).entries()) {
    if (floor === undefined || !hosts.some(({ version }) => order(version, floor) < 0)) continue;
    byVersion.set(floor, [...(byVersion.get(floor) ?? []), shard]);
  }
  return [...byVersion];
}
