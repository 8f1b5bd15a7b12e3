/** A process with a share of the children of a `WideTree` over NATS. It answers any question with its CPU time. */
import { connectNats } from "fractal-tree/nats";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { startChildren } from "./fanout-drive.js";
import type { WorkerInput } from "./wide-tree.js";

const { servers, share, ...shape } = programInput() as WorkerInput;

await startChildren(await connectNats({ servers, tree: "bench" }), shape, share);
answerParent(() => process.cpuUsage());
reportToParent({ ready: true });
