/** A head office that only hosts the queue, and answers every question with its CPU time. */
import { createNode, memoryLog } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { hosting } from "fractal-tree/services";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";

const { servers } = programInput() as { readonly servers: string };
const transport = await connectNats({ servers, tree: "hq" });
const confine = (id: string) => (id === "books" ? "trusted" : { creates: ["sale"], works: ["refund"] });
await createNode({ path: "hq", transport, confine, logger: "silent", ...hosting(memoryLog()) }).start();
answerParent(() => process.cpuUsage());
reportToParent({});
