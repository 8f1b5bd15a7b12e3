/** A process of the benchmark `telemetry`: it calls or answers. */
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { drive, type Load } from "../commands/commands-load.js";
import { PAYLOAD } from "../harness/payload.js";
import { callByHand, echoByHand } from "./floor.js";
import { BY_HAND, VARIANTS } from "./variants.js";

const { servers, tree, variant, path } = programInput() as Record<"servers" | "tree" | "variant" | "path", string>;

const node = createNode({
  path,
  transport: await connectNats({ servers, tree }),
  telemetry: (await VARIANTS[variant]?.()) ?? [],
  children: path === "bench" ? [{ id: "worker" }] : [],
  commands: { echo: (input) => input, echoByHand },
});
await node.start();
await node.until("SYNCHRONIZED");
const call = variant === BY_HAND ? () => callByHand(node) : () => node.command("worker", "echo", PAYLOAD);
answerParent((question) => {
  const { load, operations } = question as { readonly load: Load; readonly operations: number | null };
  return drive(call, load, operations);
});
reportToParent({ ready: true });
