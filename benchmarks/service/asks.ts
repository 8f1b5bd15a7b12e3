/** The part in which machines ask one receiver, with `ask` or with two events of their own. */
import type { Reading } from "../harness/bench.js";
import { Deployment, type Variant } from "./deployment.js";
import type { Measurable } from "./measurable.js";

export interface Questions {
  /** What the reading is the cost of. */
  readonly label: string;
  /** Whether the receiver has a process of its own. */
  readonly isRemote: boolean;
  /** Each waits for its answer before it asks again. */
  readonly askers: number;
  readonly rounds: number;
}

export type Style = "ask" | "two events";

export interface Askers extends Measurable {
  /** Rejects unless each question gets its own answer. */
  askAll(): Promise<void>;
}

export const QUESTIONS: readonly Questions[] = [
  { label: "a question, one at a time", isRemote: true, askers: 1, rounds: 5_000 },
  { label: "a question, 100 at once", isRemote: true, askers: 100, rounds: 200 },
  { label: "a question within a thread", isRemote: false, askers: 1, rounds: 20_000 },
];

const PROGRAM = new URL("asks-process.ts", import.meta.url);

/** Asks everything twice, and measures the second time, when the code is optimized. */
export async function measureQuestions(own: Variant, style: Style, questions: Questions): Promise<readonly Reading[]> {
  const { label, isRemote, askers, rounds } = questions;
  await using deployment = await Deployment.withoutProcesses(own);
  const sender = await deployment.fork<Askers>(PROGRAM, "askers", { questions, style });
  if (isRemote) await deployment.fork<Measurable>(PROGRAM, "receiver", { questions, style });
  await sender.askAll();
  const { cpuMicros } = await deployment.measure("asks", () => sender.askAll());
  return [{ case: `${label}, CPU`, unit: "µs", value: cpuMicros / (askers * rounds) }];
}
