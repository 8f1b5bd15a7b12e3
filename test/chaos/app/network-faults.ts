/** The faults of a run with `--hosts`. Each outlasts the time in which the majority must serve again, and then heals. */
import { rm } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { NatsOnHosts } from "../../support/servers/servers-on-hosts.js";
import type { Faults, Target } from "./faults.js";
import type { Placement, Victim } from "./fleet.js";
import { DATABASE_HOST, NATS_HOSTS, type Network, REPLICA_HOSTS, zoneServerOf } from "./network.js";
import { pick } from "./plan.js";
import { RECOVERY_FAILOVERS } from "./rules/majority-serves.js";

const FAULT_FAILOVERS = RECOVERY_FAILOVERS + 0.5;
const LOSS_PERCENT = 5;
/** How much of a large answer a machine receives before it vanishes. */
const RECEIVED_BYTES = 100_000;
const POLL_MS = 200;

type OnHosts = Target & { readonly network: Network };

export function networkFaultsOf(target: OnHosts): Faults {
  const { plan, fleet, network } = target;
  const { hosts, cluster } = network;
  const isolate = async (victim: Victim, drop: (host: string) => void): Promise<void> => {
    const { id, host } = fleet.locate(victim);
    const payer = fleet.placements.find((each) => each.id !== id) as Placement;
    // Only PostgreSQL has posts in transactions.
    if (plan.storage === "postgres") await fleet.ask(payer.id, "payDuringCut");
    await hold(target, [host], () => drop(host));
  };
  const split = async (sideOf: (host: string) => string[], among: readonly string[]): Promise<void> => {
    await returnToZones(target);
    await isolate("root", (host) => {
      const side = sideOf(host);
      const others = among.filter((each) => !side.includes(each));
      hosts.cut(side, others);
    });
  };
  return {
    cutRoot: () => isolate("root", (host) => hosts.cut([host])),
    cutStandby: () => isolate("standby", (host) => hosts.cut([host])),
    dropToRoot: () => isolate("root", (host) => hosts.drop(hosts.except([host]), [host])),
    dropFromRoot: () => isolate("root", (host) => hosts.drop([host], hosts.except([host]))),
    packetLoss: () => hold(target, [], () => hosts.drop(hosts.names, hosts.names, LOSS_PERCENT)),
    vanishDuringAnswer: () => vanishDuringAnswer(target),
    ...(plan.storage === "postgres" && {
      cutDatabase: () => hold(target, REPLICA_HOSTS, () => hosts.cut([DATABASE_HOST])),
    }),
    ...(plan.hosts === "nats" && {
      cutRootFromDatabase: () => isolate("root", (host) => hosts.cut([host], [DATABASE_HOST])),
    }),
    ...(cluster !== null && {
      splitCluster: () => split((host) => [zoneServerOf(host)], NATS_HOSTS),
      cutZone: () => split((host) => [host, zoneServerOf(host)], [...REPLICA_HOSTS, ...NATS_HOSTS]),
      silentServer: () => silenceServer(target),
      ...(plan.storage === "jetstream" && { emptyDisk: () => replaceDisk(target, cluster) }),
    }),
  };
}

/** Injects a fault, keeps it, and then heals it. The replicas on the hosts `minority` need not serve. */
async function hold(
  { plan, fleet, network, journal }: OnHosts,
  minority: readonly string[],
  inject: (healed: AbortSignal) => unknown,
): Promise<void> {
  const majority = fleet.placements.filter(({ host }) => !minority.includes(host)).map(({ id }) => id);
  const forMs = FAULT_FAILOVERS * plan.failoverMs;
  journal.write({ type: "cut", majority });
  try {
    await Promise.all([sleep(forMs), inject(AbortSignal.timeout(forMs))]);
  } finally {
    journal.write({ type: "healing" });
    network.hosts.heal();
  }
}

/** Restarts the replicas that have moved to another zone's server, so that a split leaves the root alone. */
async function returnToZones({ fleet, network }: OnHosts): Promise<void> {
  for (const { id, host, pid } of fleet.placements) {
    if (network.serversOf(pid).join() === zoneServerOf(host)) continue;
    await fleet.end(id, "SIGTERM");
    await fleet.fill();
    await fleet.askAll("probe");
  }
}

async function vanishDuringAnswer(target: OnHosts): Promise<void> {
  const { plan, fleet, network, random } = target;
  const { hosts } = network;
  const { id, host } = fleet.locate(pick(random, ["root", "standby", "standby"] as const));
  const sender = fleet.placements.find((each) => each.id !== id) as Placement;
  hosts.dropAfter(plan.storage === "postgres" ? [DATABASE_HOST] : NATS_HOSTS, host, RECEIVED_BYTES);
  await fleet.ask(sender.id, "sendLargeEvents");
  // A replica that hosts none of the receivers vanishes without a large answer.
  const limit = AbortSignal.timeout(plan.failoverMs);
  while (!limit.aborted && !hosts.hasDropped(host)) await sleep(POLL_MS);
  await hold(target, [host], async () => {
    hosts.cut([host]);
    await fleet.end(id, "SIGKILL");
  });
}

/** Cuts off a NATS server that has clients, and records when each client has connected to another. */
async function silenceServer(target: OnHosts): Promise<void> {
  const { fleet, network, random, journal } = target;
  const victim = fleet.locate(pick(random, ["root", "standby"] as const));
  const [server = zoneServerOf(victim.host)] = network.serversOf(victim.pid);
  const clients = fleet.placements.filter(({ pid }) => network.serversOf(pid).includes(server));
  const recordMove = async ({ id, pid }: Placement, healed: AbortSignal): Promise<void> => {
    for (; !healed.aborted; await sleep(POLL_MS))
      if (network.serversOf(pid).some((each) => each !== server)) return journal.write({ type: "moved", replica: id });
  };
  await hold(target, [], async (healed) => {
    network.hosts.cut([server]);
    await Promise.all(clients.map((client) => recordMove(client, healed)));
  });
}

async function replaceDisk(target: OnHosts, cluster: NatsOnHosts): Promise<void> {
  const server = pick(target.random, NATS_HOSTS);
  await hold(target, [], async () => {
    await cluster.end(server);
    await rm(cluster.storeOf(server), { recursive: true });
    await sleep(target.plan.failoverMs);
    await cluster.start(server);
  });
}
