/** The program of a worker process. */
import { createNode, runChild } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { workstreams } from "fractal-tree/services";
import { developers } from "./developers.js";
import { reviewers } from "./reviewers.js";

await runChild(async ({ path, data }) => {
  const transport = await connectNats(data as { servers: string; tree: string });
  const node = createNode({ path, transport });
  node
    .until("SYNCHRONIZED")
    .then(() => workstreams(node).work({ ...developers, ...reviewers }, { slots: 2 }))
    .catch((error: unknown) => node.stop({ reason: String(error) }));
  void node.ended.then(() => transport.close());
  return node;
});
