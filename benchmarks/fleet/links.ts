/** What `linkTasks` costs: bytes on a site's line, and CPU time at head office. */
import { createNode, memoryLog, memoryTransport, type Node } from "fractal-tree";
import { linkTasks, startApp } from "fractal-tree/app";
import { connectNats } from "fractal-tree/nats";
import { hosting, type Tasks, tasks } from "fractal-tree/services";
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { BenchOptions, Measure, Reading } from "../harness/bench.js";
import { closing, forkProgram, type Program } from "../harness/child-process.js";
import { SimulatedFleet, SLOW_HEARTBEAT, type Timing } from "./simulated-fleet.js";

interface LinkedFleet {
  readonly tree: SimulatedFleet;
  /** Each site's own queue. */
  readonly queues: readonly Tasks[];
}

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const SLICES = 20;
const SALES_OF_SITE = 10;
const SALES_METERED = 100;
const LEASE_MS = 10_000;
const SALE = { type: "sale", input: { item: "tea", cents: 250 } };
const TYPES = { up: ["sale"], down: ["refund"] };
const HANDLERS = { sale: () => "booked" };

export async function measureLinks({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  const count = operations ?? 1_000;
  const slices = length === "smoke" ? 2 : SLICES;
  const traffic = async (): Promise<Reading[]> => [
    await bytesOfSale("linked sale alone", 1),
    await bytesOfSale("linked sale among ten", SALES_OF_SITE),
    await idle(),
  ];
  await measure([{ variant: "", measure: traffic }], { isSlow: true });
  await measureRootCpu(measure, slices, Math.ceil(count / slices));
  await measure([{ variant: "", measure: () => scaling(count) }], { isSlow: true });
}

/** A site's queue is a root of its own, without the rest of an application. */
async function startLinkedFleet(sites: number, timing: Timing = {}): Promise<LinkedFleet> {
  const confine = () => ({ creates: TYPES.up, works: TYPES.down });
  const tree = await SimulatedFleet.start({ sites, timing, office: () => ({ confine, ...hosting(memoryLog()) }) });
  const { clock } = tree.world;
  const starts = tree.ids.map(async (id) => {
    const transport = memoryTransport();
    const node = createNode({ path: "shop", transport, clock, logger: "silent", ...hosting(memoryLog()) });
    await node.start();
    linkTasks({ node }, tree.world.node(id), TYPES);
    return tasks(node);
  });
  await Promise.all([tasks(tree.office).work(HANDLERS, { slots: 100 }), tree.world.run(5_000)]);
  return { tree, queues: await Promise.all(starts) };
}

/** Runs the world until every one of these sales has its result. */
async function untilBooked(tree: SimulatedFleet, results: readonly Promise<unknown>[]): Promise<void> {
  let booked = 0;
  const counted = results.map((result) => result.then(() => (booked += 1)));
  await Promise.all([...counted, tree.until(() => booked === results.length)]);
}

async function sell(queue: Tasks): Promise<unknown> {
  return (await queue.create(SALE)).result;
}

function sellAtEach(queues: readonly Tasks[], sales: number): Promise<unknown>[] {
  return queues.flatMap((queue) => Array.from({ length: sales }, () => sell(queue)));
}

/** Sales that leave together share frames. The heartbeats of that time count too. */
async function bytesOfSale(name: string, together: number): Promise<Reading> {
  const { tree, queues } = await startLinkedFleet(1);
  const bytes = tree.meter();
  for (let sold = 0; sold < SALES_METERED; sold += together) {
    await untilBooked(tree, sellAtEach(queues, together));
    await tree.world.run(50); // The copies' release
  }
  return { case: `${name}, bytes`, unit: "B", value: bytes() / SALES_METERED };
}

async function idle(): Promise<Reading> {
  const countedMs = 60 * MINUTE_MS;
  const { tree, queues } = await startLinkedFleet(1, SLOW_HEARTBEAT);
  await untilBooked(tree, sellAtEach(queues, 1));
  await tree.world.run(5 * MINUTE_MS);
  const bytes = tree.meter();
  await tree.world.run(countedMs);
  return { case: "idle linked site, slow heartbeat", unit: "MB/day", value: (bytes() * (DAY_MS / countedMs)) / 1e6 };
}

async function measureRootCpu(measure: Measure, slices: number, perSlice: number): Promise<void> {
  await using server = await startNatsServer();
  await using office = forkProgram(new URL("office-process.ts", import.meta.url), { servers: server.url });
  await office.message();
  await using transport = closing(await connectNats({ servers: server.url, tree: "hq" }));
  await using books: Node = createNode({ path: "hq.books", transport });
  await using site: Node = createNode({ path: "hq.s0", transport, autonomous: true });
  await Promise.all([books.start(), site.start()]);
  await tasks(books).work(HANDLERS);
  await using app = await startApp({ name: "shop", storage: "memory", logger: "silent" });
  await using _ = linkTasks(app, site, TYPES);

  /** The two kinds take short turns, in the order A B B A, so that a busy machine slows both alike. */
  async function compare(): Promise<Reading[]> {
    const sides = [site, app.node].map((node) => ({ queue: tasks(node), micros: 0 }));
    for (let slice = 0; slice < slices; slice++)
      for (const side of slice % 2 === 0 ? sides : sides.toReversed()) {
        const before = await cpuMicrosOf(office);
        for (let sale = 0; sale < perSlice; sale++) await sell(side.queue);
        side.micros += (await cpuMicrosOf(office)) - before;
      }
    const [plain = NaN, linked = NaN] = sides.map(({ micros }) => micros / (slices * perSlice));
    return [
      { case: "plain task, root's CPU", unit: "µs", value: plain },
      { case: "linked task, root's CPU to a plain one", unit: "×", value: linked / plain },
    ];
  }

  await measure([{ variant: "", measure: compare }]);
}

async function cpuMicrosOf(program: Program): Promise<number> {
  const { user, system } = (await program.ask({})) as NodeJS.CpuUsage;
  return user + system;
}

async function scaling(sites: number): Promise<Reading[]> {
  const few = Math.ceil(sites / 10);
  await cpuMsOfReturn(few); // Warms up
  // The small fleet is measured ten times, so that both pay their share of garbage collection.
  let smallMs = 0;
  for (let run = 0; run < 10; run++) smallMs += (await cpuMsOfReturn(few)) / 10;
  const largeMs = await cpuMsOfReturn(sites);
  return [
    { case: "ten times the returning sites, CPU", unit: "×", value: largeMs / smallMs },
    { case: "returning site, CPU per sale", unit: "ms", value: largeMs / (sites * SALES_OF_SITE) },
  ];
}

/** Counts from the end of the outage until every site has the results of its sales. */
async function cpuMsOfReturn(sites: number): Promise<number> {
  const { tree, queues } = await startLinkedFleet(sites);
  tree.world.network.partition(["hq"], tree.ids);
  await tree.world.run(2 * LEASE_MS);
  const results = sellAtEach(queues, SALES_OF_SITE);
  await tree.world.run(1_000);
  const before = process.cpuUsage();
  tree.world.heal();
  await untilBooked(tree, results);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}
