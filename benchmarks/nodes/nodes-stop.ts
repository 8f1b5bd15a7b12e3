/** A process of the benchmark `nodes`: one supervisor starts in-process children, and stops with them. */
import { createNode, memoryTransport, type Node, type StartContext } from "fractal-tree";
import { createMachine } from "xstate";
import type { Reading } from "../harness/bench.js";
import { programInput, reportToParent } from "../harness/child-process.js";

const { leaves } = programInput() as { readonly leaves: number };

const start = ({ path, transport }: StartContext) => createNode({ path, transport });
const machine = createMachine({ initial: "online", states: { online: {} } });

/** The CPU time of `work` for each child, in microseconds. */
async function cpuPerChild(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / leaves;
}

async function measureKind(kind: string, add: (supervisor: Node, id: string) => Promise<unknown>): Promise<Reading[]> {
  const supervisor = createNode({ path: "root", transport: memoryTransport() });
  await supervisor.start();
  const ids = Array.from({ length: leaves }, (_, index) => `n${index}`);
  const started = await cpuPerChild(() => Promise.all(ids.map((id) => add(supervisor, id))));
  const stopped = await cpuPerChild(() => supervisor.stop());
  return [
    { case: `CPU to start a ${kind}`, unit: "µs", value: started },
    { case: `CPU to stop a ${kind}`, unit: "µs", value: stopped },
  ];
}

async function measure(): Promise<readonly Reading[]> {
  return [
    ...(await measureKind("child", (supervisor, id) => supervisor.startChild({ id, start }))),
    ...(await measureKind("machine child", (supervisor, id) => supervisor.startChild({ id, machine }))),
  ];
}

// The first round is for the just-in-time compiler.
await measure();
reportToParent(await measure());
