/** What the option `confine` costs: CPU time for a child's requests, and the parent's memory for an idle child. */
import { setImmediate } from "node:timers/promises";
import { createNode, type Grant, memoryLog, type Node, type NodeOptions } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { hosting, stores, tasks } from "fractal-tree/services";
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { BenchOptions, Measure, Reading } from "../harness/bench.js";
import { heapBytes } from "../harness/heap.js";
import { SimulatedFleet } from "./simulated-fleet.js";

/** One operation of a child. */
type Workload = (child: Node, index: number) => Promise<unknown>;

const SLICES = 20;
const KEYS = 100;

const WORKLOADS: Readonly<Record<string, Workload>> = {
  "store write": (child, index) => stores(child).put(`sites/s0/${index % KEYS}`, { index }),
  "store read": (child, index) => stores(child).get(`sites/s0/${index % KEYS}`),
  task: async (child, index) => (await tasks(child).create({ type: "sale", input: { index } })).result,
};

function confine(id: string): Grant {
  return { owns: [`sites/${id}/*`], reads: ["prices/*"], creates: ["sale"], works: ["sale"], calls: ["hq.billing"] };
}

export async function measureConfine({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  const count = operations ?? 1_000;
  const slices = length === "smoke" ? 2 : SLICES;
  await measureCpu(measure, slices, Math.ceil(count / slices));
  await measure([{ variant: "", measure: () => compareMemory(Math.ceil(count / 4)) }]);
}

async function measureCpu(measure: Measure, slices: number, perSlice: number): Promise<void> {
  await using server = await startNatsServer();
  await using trusted = await startTree(server.url, "trusted", {});
  await using confined = await startTree(server.url, "confined", { confine });

  /** The children take short turns, in the order A B B A, so that a busy machine slows both alike. */
  async function compare(name: string, workload: Workload): Promise<Reading[]> {
    const sides = [trusted, confined].map(({ child }) => ({ child, micros: 0 }));
    for (let slice = 0; slice < slices; slice++)
      for (const side of slice % 2 === 0 ? sides : sides.toReversed())
        side.micros += await cpuMicros(side.child, workload, perSlice);
    const [without = NaN, withConfine = NaN] = sides.map(({ micros }) => micros / (slices * perSlice));
    return [
      { case: `${name}, CPU without confine`, unit: "µs", value: without },
      { case: `${name}, CPU with confine to without`, unit: "×", value: withConfine / without },
    ];
  }

  const workloads = Object.entries(WORKLOADS);
  await measure(workloads.map(([name, workload]) => ({ variant: "", measure: () => compare(name, workload) })));
}

/** Both nodes run in this process, each with its own connection. The child also works on its own tasks. */
async function startTree(
  servers: string,
  tree: string,
  options: Pick<NodeOptions, "confine">,
): Promise<AsyncDisposable & { readonly child: Node }> {
  const [upper, lower] = await Promise.all([connectNats({ servers, tree }), connectNats({ servers, tree })]);
  const root = createNode({ path: "hq", transport: upper, ...options, ...hosting(memoryLog()) });
  const child = createNode({ path: "hq.s0", transport: lower });
  await Promise.all([root.start(), child.start()]);
  await tasks(child).work({ sale: ({ input }) => input });
  async function stop(): Promise<void> {
    await child.stop();
    await root.stop();
    await Promise.all([upper.close(), lower.close()]);
  }
  return { child, [Symbol.asyncDispose]: stop };
}

/** One operation at a time, because a batch would share one check of its grant. */
async function cpuMicros(child: Node, workload: Workload, count: number): Promise<number> {
  const before = process.cpuUsage();
  for (let index = 0; index < count; index++) await workload(child, index);
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

/** A child does not know that it is confined, so the difference between the two fleets is the parent's. */
async function compareMemory(sites: number): Promise<Reading[]> {
  const without = await sizeOfIdleFleet(sites, {});
  const withConfine = await sizeOfIdleFleet(sites, { confine });
  return [
    { case: "idle child, memory of the simulated fleet without confine", unit: "B", value: without / sites },
    { case: "idle child, further memory with confine", unit: "B", value: (withConfine - without) / sites },
  ];
}

/** Counts what dropping the fleet frees. The heap's growth would include the code that was compiled meanwhile. */
async function sizeOfIdleFleet(sites: number, options: Pick<NodeOptions, "confine">): Promise<number> {
  const withFleet = await heapWithIdleFleet(sites, options);
  await setImmediate();
  return withFleet - heapBytes();
}

/** Each site has used the store, so it has a lease, and the root counts its keys. */
async function heapWithIdleFleet(sites: number, options: Pick<NodeOptions, "confine">): Promise<number> {
  const tree = await SimulatedFleet.start({ sites, office: () => ({ ...options, ...hosting(memoryLog()) }) });
  let written = 0;
  const writes = tree.ids.map(async (id) => {
    await stores(tree.world.node(id)).put(`sites/${id}/state`, "open");
    written += 1;
  });
  await Promise.all([...writes, tree.until(() => written === sites)]);
  await tree.world.run(10_000);
  const bytes = heapBytes();
  // Also keeps the fleet reachable until it has been measured.
  await tree.untilComplete();
  return bytes;
}
