/** Graphile Worker in a process of its own. Its handlers wait until `work` is called, so its jobs pile up as ours do. */
import { serveParent } from "../app/remote.js";
import { runsJobs } from "../app/throughput.js";
import { programInput } from "../harness/child-process.js";
import { openGraphileQueue } from "../peers/job-queues.js";
import type { Queue } from "./cost.js";
import { Counter } from "./counter.js";

const { connectionString, batches } = programInput() as { connectionString: string; batches: boolean };
const started = new Counter();
let gate = Promise.resolve();
let open: (() => void) | undefined;

async function job(): Promise<void> {
  await gate;
  started.add();
}

const jobs = runsJobs(await openGraphileQueue(connectionString, { batches, job }));

serveParent({
  cpuMicros: () => jobs.cpuMicros(),
  enqueue: (count) => {
    gate = new Promise((resolve) => (open = resolve));
    return jobs.enqueue(count);
  },
  work: async (count) => {
    open?.();
    await started.next(count);
    await jobs.drained();
  },
} satisfies Queue);
