/** Calls behind a backlog of calls. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, memberPath, memoryTransport, pool } from "fractal-tree";
import { together } from "../harness/child-process.js";
import { startPair } from "./systems.js";
import { closedLoops, Counter, fill, leavePending, type Load, loadOf, PATIENT, type Workload } from "./workload.js";

const WAITING = { onOverload: "wait", ...PATIENT } as const;
const ECHO = { work: async (input: unknown): Promise<unknown> => input };
const SLOW_HANDLER_MS = 20;
const POOL_MEMBERS = 4;

export const CALLS: readonly Workload[] = [
  { label: "a call, by calls in the handler's queue", size: 3_000, items: 90_000, start: queued },
  { label: "a call, by callers that wait for capacity", size: 3_000, items: 90_000, start: waiting },
  { label: "a call to a slow handler, by callers that wait", size: 6_000, items: 4_000, start: waitingForSlowHandler },
  { label: "a call to a pool, by callers that wait", size: 2_000, items: 50_000, start: waitingForPool },
];

async function queued(size: number): Promise<Load> {
  const pair = await startPair({ concurrency: 256, queueMax: 2 * size, commands: ECHO });
  return closedLoops(pair, size, (index) => pair.parent.command("child", "work", index, PATIENT));
}

async function waiting(size: number): Promise<Load> {
  const pair = await startPair({ commands: ECHO });
  return closedLoops(pair, size, (index) => pair.parent.command("child", "work", index, WAITING));
}

/** Answering all callers would take too long, so they keep calling until the nodes stop. */
async function waitingForSlowHandler(size: number): Promise<Load> {
  const pair = await startPair({ concurrency: 64, commands: { work: () => sleep(SLOW_HANDLER_MS) } });
  const answers = new Counter();
  const keepCalling = async (): Promise<void> => {
    for (;;) {
      await pair.parent.command("child", "work", null, WAITING);
      answers.count();
    }
  };
  await fill(size, async () => leavePending(keepCalling()));
  return loadOf(pair, (items) => answers.next(items));
}

async function waitingForPool(size: number): Promise<Load> {
  const common = { transport: memoryTransport(), logger: "silent" } as const;
  const owner = createNode({ ...common, path: "owner", children: [pool("workers", { callsPerMemberMax: 16 })] });
  const members = Array.from({ length: POOL_MEMBERS }, () =>
    createNode({ ...common, path: memberPath("owner.workers"), commands: ECHO }),
  );
  await Promise.all([owner, ...members].map((node) => node.start()));
  await Promise.all(members.map((member) => member.until("SYNCHRONIZED")));
  return closedLoops(together(...members, owner), size, (index) => owner.call("owner.workers", "work", index, WAITING));
}
