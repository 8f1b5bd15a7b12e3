/** What it costs to see the whole tree. */
import { startNatsServer } from "../../test/support/nats-server.js";
import type { Length, Reading, Subject } from "../harness/bench.js";
import { forkProgram } from "../harness/child-process.js";
import type { ViewInput } from "../harness/wide-tree.js";

const IN_MEMORY = "10,101 nodes in memory";
const OVER_NATS = "10,101 nodes over NATS";

const SIZES = {
  smoke: { width: 3, windowMs: 10 },
  short: { width: 100, windowMs: 700 },
  long: { width: 100, windowMs: 2_000 },
};

/** Measured once. */
export async function viewSubjects(length: Length): Promise<readonly Subject[]> {
  await using server = await startNatsServer();
  const extent = SIZES[length];
  return [
    await once(IN_MEMORY, { servers: null, ...extent }),
    await once(OVER_NATS, { servers: server.url, ...extent }),
  ];
}

async function once(variant: string, input: ViewInput): Promise<Subject> {
  await using program = forkProgram(new URL("view-process.ts", import.meta.url), input);
  const readings = (await program.message()) as readonly Reading[];
  return { variant, measure: () => Promise.resolve(readings) };
}
