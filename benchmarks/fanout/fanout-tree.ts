/** The parent's process of a `WideTree`. On the memory transport it has the children as well. */
import { memoryTransport } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { startChildren, startParent } from "./fanout-drive.js";
import type { ParentInput, Question, Rounds } from "./wide-tree.js";

const { servers, ...shape } = programInput() as ParentInput;

const transport = servers === null ? memoryTransport() : await connectNats({ servers, tree: "bench" });
const parent = await startParent(transport, shape);
if (servers === null) await startChildren(transport, shape, { first: 0, of: 1 });
answerParent((question) => answer(question as Question));
reportToParent({ ready: true });

async function answer(question: Question): Promise<object> {
  if (question.kind === "rounds") return timeRounds(question);
  if (question.kind === "ready") await parent.ready();
  return process.cpuUsage();
}

async function timeRounds({ count, isBroadcast }: Rounds): Promise<readonly number[]> {
  const durationsMs: number[] = [];
  while (durationsMs.length < count) {
    const startedAtMs = performance.now();
    await parent.callAll(isBroadcast);
    durationsMs.push(performance.now() - startedAtMs);
  }
  return durationsMs;
}
