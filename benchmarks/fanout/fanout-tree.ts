/**
 * The process of the benchmark `fanout` that asks: has the parents of all widths, and in memory their children as well, and
 * measures as often as it is asked.
 */
import { memoryTransport } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { type Asked, startAsking, startChildren } from "./fanout-drive.js";

const { asked, widths, completions, servers } = programInput() as {
  readonly asked: Asked;
  readonly widths: readonly number[];
  readonly completions: number;
  /** Null for memory. */
  readonly servers: string | null;
};

const transport = servers === null ? memoryTransport() : await connectNats({ servers, tree: "bench" });
const asking = await startAsking(transport, asked, widths);
if (servers === null) await startChildren(transport, asked, { widths, first: 0, of: 1 });
answerParent((question) => asking.measure((question as { readonly isBroadcast: boolean }).isBroadcast, completions));
reportToParent({ ready: true });
