/** Whole members in virtual time: all of the engine, on simulated disks and a simulated network. */
import { type RaftLogOptions, resolveRaftOptions } from "../../../../src/log/raft/options.js";
import { type RaftLog, raftLogOf } from "../../../../src/log/raft/raft-log.js";
import { RaftMember } from "../../../../src/log/raft/raft-member.js";
import { seededRandom } from "../../../../src/testing/world/prng.js";
import { SimulatedClock } from "../../../../src/testing/world/simulated-clock.js";
import type { SimulatedHost } from "../../../../src/testing/world/simulated-host.js";
import { SimulatedNetwork } from "../../../../src/testing/world/simulated-network.js";
import type { Random } from "../../../../src/base/time/clock.js";
import { SimulatedDisk } from "./simulated-disk.js";

export interface Started {
  readonly name: string;
  readonly host: SimulatedHost;
  readonly disk: SimulatedDisk;
  readonly member: RaftMember;
  readonly log: RaftLog;
}

export class Cluster {
  readonly clock = new SimulatedClock();
  readonly network: SimulatedNetwork;
  readonly random: Random;
  /** The latest process of each member. */
  readonly started = new Map<string, Started>();
  readonly warnings: string[] = [];
  /** Of all members. */
  options: Partial<RaftLogOptions> = { members: ["a", "b", "c"] };

  constructor(seed = 1) {
    this.random = seededRandom(seed * 2 + 1);
    this.network = new SimulatedNetwork({ clock: this.clock, random: seededRandom(seed * 2) });
  }

  /** A process whose clock is a little off. */
  host(name: string): SimulatedHost {
    return this.network.host(name, { clockRate: 1 + this.random() * 0.019, wallSkewMs: this.random() * 2_000 });
  }

  /** With the disk that it had, unless it gets another one; its former process is killed. */
  start(name: string, options: Partial<RaftLogOptions> = {}, newDisk?: SimulatedDisk): Started {
    const former = this.started.get(name);
    former?.host.kill();
    const [host, disk] = [this.host(name), newDisk ?? former?.disk ?? new SimulatedDisk(this.random)];
    const { clock, random, transport } = host;
    const onWarning = ({ message }: Error): void => void this.warnings.push(message);
    const own = { member: name, dir: `/${name}`, clock, random, transport, onWarning };
    const started = { name, host, disk, ...simulatedMember({ ...own, ...this.options, ...options }, disk) };
    this.started.set(name, started);
    return started;
  }

  /** Lets time pass until the promise is settled. */
  async settle<Value>(promise: Promise<Value>, withinMs = 60_000): Promise<Value> {
    let isSettled = false;
    const note = (): void => void (isSettled = true);
    promise.then(note, note);
    if (await this.clock.runUntil(() => isSettled, { withinMs })) return promise;
    throw new Error(`nothing came of it within ${withinMs} ms of virtual time`);
  }
}

/** Founders without a cluster id form their cluster from empty disks, as those of release 0.13.0 do. */
export function simulatedMember(options: RaftLogOptions, disk: SimulatedDisk): Pick<Started, "member" | "log"> {
  const { bootstrap = options.cluster === undefined } = options;
  const resolved = { ...resolveRaftOptions(options), bootstrap };
  const member = new RaftMember(resolved, disk.mount(resolved.clock));
  return { member, log: raftLogOf(member) };
}

export function pause({ clock }: Pick<SimulatedHost, "clock">, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimeout(resolve, ms));
}
