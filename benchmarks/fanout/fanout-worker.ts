/** A process of the benchmark `fanout` over NATS: a part of the children of every width. */
import { connectNats } from "fractal-tree/nats";
import { programInput, reportToParent } from "../harness/child-process.js";
import { type Asked, type Share, startChildren } from "./fanout-drive.js";

const { asked, servers, ...share } = programInput() as Share & {
  readonly asked: Asked;
  readonly servers: string;
};

await startChildren(await connectNats({ servers, tree: "bench" }), asked, share);
reportToParent({ ready: true });
