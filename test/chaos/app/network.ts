/** The hosts of a run with `--hosts`: one for each replica and each server. */
import { readFileSync } from "node:fs";
import { Hosts } from "../../support/servers/hosts.js";
import { natsClusterOn, type NatsOnHosts } from "../../support/servers/servers-on-hosts.js";
import type { SetUp } from "./plan.js";

export const REPLICA_HOSTS: readonly string[] = ["a", "b", "c"];
export const NATS_HOSTS: readonly string[] = ["n1", "n2", "n3"];
export const DATABASE_HOST = "db";

/** In `/proc/PID/net/tcp`: the last byte of the remote address of an established connection to port 4222. */
const NATS_CONNECTION = / ([\dA-F]{2})[\dA-F]{6}:107E 01 /g;

export class Network implements AsyncDisposable {
  readonly hosts: Hosts;
  readonly cluster: NatsOnHosts | null;

  static async start(setUp: SetUp): Promise<Network> {
    const servers = { postgres: [DATABASE_HOST], nats: [DATABASE_HOST, ...NATS_HOSTS], jetstream: NATS_HOSTS }[setUp];
    const hosts = new Hosts(...REPLICA_HOSTS, ...servers);
    if (setUp === "postgres") return new Network(hosts, null);
    return new Network(hosts, await natsClusterOn(hosts, NATS_HOSTS, { jetstream: setUp === "jetstream" }));
  }

  private constructor(hosts: Hosts, cluster: NatsOnHosts | null) {
    this.hosts = hosts;
    this.cluster = cluster;
  }

  /** Makes the replica that `start` starts on this host connect to the NATS server of its own zone. */
  startInZone<Result>(host: string, start: () => Promise<Result>): Promise<Result> {
    const others = NATS_HOSTS.filter((server) => server !== zoneServerOf(host));
    return this.cluster === null ? start() : this.hosts.avoiding(host, others, start);
  }

  /** Returns the NATS servers that the host of this process is connected to. Throws if the process has ended. */
  serversOf(pid: number): string[] {
    const connections = [...readFileSync(`/proc/${pid}/net/tcp`, "utf8").matchAll(NATS_CONNECTION)];
    const suffixes = connections.map(([, byte = ""]) => `.${Number.parseInt(byte, 16)}`);
    return NATS_HOSTS.filter((server) => suffixes.some((suffix) => this.hosts.address(server).endsWith(suffix)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster?.[Symbol.asyncDispose]();
    await this.hosts[Symbol.asyncDispose]();
  }
}

/** A zone is the host of one replica and that of one NATS server. */
export function zoneServerOf(host: string): string {
  return NATS_HOSTS[REPLICA_HOSTS.indexOf(host)] as string;
}
