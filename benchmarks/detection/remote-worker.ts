/** A remote child for the benchmark `detection` to kill: one node over NATS. */
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { programInput } from "../harness/child-process.js";

const { servers } = programInput() as { readonly servers: string };

await createNode({ path: "bench.worker", transport: await connectNats({ servers, tree: "bench" }) }).start();
