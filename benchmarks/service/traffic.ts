/** The parts in which one machine sends events as fast as its receivers take them. */
import type { Reading } from "../harness/bench.js";
import { Deployment, type Variant } from "./deployment.js";
import type { Measurable } from "./measurable.js";
import type { Sender } from "./traffic-process.js";

export interface Traffic {
  /** The name of the part, and of its profiles. */
  readonly part: string;
  /** What the reading is the cost of. */
  readonly label: string;
  /** Whether the receiver has a process of its own. */
  readonly isRemote: boolean;
  readonly receivers: number;
  /** How far the receivers are below the sender: 1 for its children. */
  readonly depth: number;
  readonly textBytes: number;
  /** Each receiver gets so many events, and confirms them before it gets more. */
  readonly chunkSize: number;
  readonly chunks: number;
}

const SMALL = { isRemote: false, receivers: 1, depth: 1, textBytes: 10 };

const FLOOD: Traffic = {
  ...SMALL,
  part: "flood",
  label: "an event of a flood",
  isRemote: true,
  chunkSize: 1_000,
  chunks: 100,
};

export const TRAFFIC: readonly Traffic[] = [
  FLOOD,
  {
    ...SMALL,
    part: "large",
    label: "an event of 100 kB",
    isRemote: true,
    textBytes: 100_000,
    chunkSize: 10,
    chunks: 100,
  },
  { ...SMALL, part: "fanout", label: "an event to one of 1,000 children", receivers: 1_000, chunkSize: 10, chunks: 5 },
  { ...SMALL, part: "levels", label: "a round trip through six levels", depth: 6, chunkSize: 1, chunks: 20_000 },
];

const PROGRAM = new URL("traffic-process.ts", import.meta.url);

/** Sends all chunks twice, and measures the second time, when the code is optimized. */
export async function measureTraffic(variant: Variant, traffic: Traffic): Promise<readonly Reading[]> {
  const { part, label, isRemote, receivers, chunkSize, chunks } = traffic;
  await using deployment = await Deployment.withoutProcesses(variant);
  const sender = await deployment.fork<Sender>(PROGRAM, "sender", { traffic });
  if (isRemote) await deployment.fork<Measurable>(PROGRAM, "receiver", { traffic });
  await sender.send();
  const { cpuMicros } = await deployment.measure(part, () => sender.send());
  return [{ case: `${label}, CPU`, unit: "µs", value: cpuMicros / (chunks * chunkSize * receivers) }];
}
