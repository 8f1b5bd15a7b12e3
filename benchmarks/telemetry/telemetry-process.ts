/** A process of the benchmark `telemetry`: it calls or answers. */
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { answerParent, programInput, reportToParent } from "../child-process.js";
import { drive, type Load } from "../commands-load.js";
import { PAYLOAD } from "../payload.js";
import { VARIANTS } from "./variants.js";

const { servers, tree, variant, path } = programInput() as Record<"servers" | "tree" | "variant" | "path", string>;

const node = createNode({
  path,
  transport: await connectNats({ servers, tree }),
  telemetry: (await VARIANTS[variant]?.()) ?? [],
  children: path === "bench" ? [{ id: "worker" }] : [],
  commands: { echo: (input) => input },
});
await node.start();
await node.until("SYNCHRONIZED");
answerParent((question) => {
  const { load, operations } = question as { readonly load: Load; readonly operations: number | null };
  return drive(() => node.command("worker", "echo", PAYLOAD), load, operations);
});
reportToParent({ ready: true });
