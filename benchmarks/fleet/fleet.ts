/** The traffic and the restarts that documents, outages and deploys cause in a fleet, and the cost of `confine` and of links. */
import type { Bench, BenchOptions, Measure, Reading } from "../harness/bench.js";
import { measureConfine } from "./confine.js";
import { measureLinks } from "./links.js";
import { SimulatedFleet, SLOW_HEARTBEAT, type Timing } from "./simulated-fleet.js";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const SLOW_LINK_BYTES_PER_SECOND = 32_000;

const PARTS = { sites: measureSites, confine: measureConfine, links: measureLinks };

export const fleet: Bench = {
  name: "fleet",
  question: "What do documents, outages and deploys cost in a fleet of autonomous sites?",
  runs: 5,
  warmUps: 1,
  smokeOperations: 20,
  baseline: null,
  parts: Object.keys(PARTS),
  notes: [
    "Head office and its autonomous sites are simulated in virtual time. Bytes are those of the frames and subjects on each site's link, in both directions, without the overhead of NATS, TCP and TLS. The hub's restart is a partition of 30 s that also disconnects head office. CPU time includes the sites and the simulator. The CPU time of `confine` is that of a root and one child over a real NATS server, with a log in memory and one operation at a time; a confined child and a trusted one take turns.",
    "Each idle child has written one key. Linked sites are confined, and link one type in each direction. A small sale has two fields. The CPU time of a linked task is that of a root in a process of its own, over a real NATS server, with a log in memory and one task at a time.",
    "A site creates a plain task in the root's queue and awaits it, and another node runs both kinds. Returning sites have been offline for longer than their leases.",
  ],
  async stage(options, measure) {
    for (const [name, part] of Object.entries(PARTS)) if ((options.part ?? name) === name) await part(options, measure);
  },
};

async function measureSites({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  const sites = operations ?? 1_000;
  const counts = async (): Promise<Reading[]> => [
    await slowLink(230),
    await slowLink(900),
    ...(await override(sites)),
    ...(await disruptions(length === "smoke" ? MINUTE_MS : DAY_MS)),
    await idle("default heartbeat", {}),
    await idle("slow heartbeat", SLOW_HEARTBEAT),
  ];
  await measure([{ variant: "", measure: counts }], { isSlow: true });
  await measure([{ variant: "", measure: () => scaling(sites) }]);
}

async function slowLink(kilobytes: number): Promise<Reading> {
  const tree = await SimulatedFleet.start({ sites: 1 });
  const bytes = tree.meter(SLOW_LINK_BYTES_PER_SECOND);
  tree.office.synchronize(() => "7".repeat(kilobytes * 1_000));
  await tree.until(() => tree.documentsReceived > 0);
  await tree.world.run(10_000); // Late repeats count too.
  return { case: `${kilobytes} kB, bytes to size`, unit: "×", value: bytes() / (kilobytes * 1_000) };
}

/** Each document has 1 kB, so the bytes would show documents that are sent and then ignored. */
async function override(sites: number): Promise<Reading[]> {
  const tree = await SimulatedFleet.start({ sites });
  const list = "7".repeat(1_000);
  tree.office.synchronize(() => ({ list, price: 40 }));
  await tree.until(() => tree.documentsReceived === sites);
  await tree.world.run(1_000);
  const bytes = tree.meter();
  tree.office.synchronize((id) => ({ list, price: id === "s0" ? 35 : 40 }));
  await tree.until(() => tree.documentsReceived > sites);
  await tree.world.run(200);
  return [
    { case: "one override, documents to changes", unit: "×", value: tree.documentsReceived - sites },
    { case: "one override, bytes per site", unit: "B", value: bytes() / sites },
  ];
}

async function disruptions(offlineMs: number): Promise<Reading[]> {
  const tree = await SimulatedFleet.start({ sites: 1, hasDevice: true });
  const { world } = tree;

  async function cutFor(ms: number): Promise<void> {
    world.network.partition(["hq"], ["s0", "hq.s0.device"]);
    await world.run(ms);
    world.heal();
  }
  async function restartHub(): Promise<void> {
    world.host("hq").disconnect();
    await cutFor(30_000);
    world.host("hq").reconnect();
  }
  async function deploy(): Promise<void> {
    await Promise.all([tree.office.stop(), world.run(30_000)]);
    world.restart("hq");
  }
  async function restartsBy(name: string, disrupt: () => Promise<void>): Promise<Reading> {
    const before = tree.deviceStarts;
    await disrupt();
    await world.run(MINUTE_MS);
    await tree.until(() => tree.office.status.available === 3);
    return { case: `${name}, restarts`, unit: "devices", value: tree.deviceStarts - before };
  }

  return [
    await restartsBy("offline", () => cutFor(offlineMs)),
    await restartsBy("hub restart", restartHub),
    await restartsBy("deploy", deploy),
  ];
}

async function idle(name: string, timing: Timing): Promise<Reading> {
  const countedMs = 20 * MINUTE_MS;
  const tree = await SimulatedFleet.start({ sites: 1, timing });
  await tree.world.run(5 * MINUTE_MS);
  const bytes = tree.meter();
  await tree.world.run(countedMs);
  return { case: `idle, ${name}`, unit: "MB/day", value: (bytes() * (DAY_MS / countedMs)) / 1e6 };
}

async function scaling(sites: number): Promise<Reading[]> {
  // The small fleet is measured ten times, so that both pay their share of garbage collection.
  const small = await costOfRestart(Math.ceil(sites / 10), 10);
  const large = await costOfRestart(sites, 1);
  return [
    { case: "ten times the sites, bytes", unit: "×", value: large.bytes / small.bytes },
    { case: "ten times the sites, CPU", unit: "×", value: large.cpuMs / small.cpuMs },
    { case: "restart of head office, bytes per site", unit: "B", value: large.bytes / sites },
    { case: "restart of head office, CPU per site", unit: "ms", value: large.cpuMs / sites },
  ];
}

async function costOfRestart(sites: number, restarts: number): Promise<{ bytes: number; cpuMs: number }> {
  let bytes = 0;
  let cpuMs = 0;
  for (let restart = 0; restart < restarts; restart++) {
    const tree = await SimulatedFleet.start({ sites });
    await tree.world.run(200);
    const meter = tree.meter();
    const before = process.cpuUsage();
    tree.world.restart("hq");
    await tree.untilComplete();
    const { user, system } = process.cpuUsage(before);
    cpuMs += (user + system) / 1_000;
    bytes += meter();
  }
  return { bytes: bytes / restarts, cpuMs: cpuMs / restarts };
}
