/** What it costs to see the whole tree. */
import { startNatsServer } from "../../test/support/nats-server.js";
import type { Goal, Reading, Subject } from "../bench.js";
import { forkProgram } from "../child-process.js";
import type { ViewInput } from "../wide-tree.js";

const IN_MEMORY = "10,101 nodes in memory";
const OVER_NATS = "10,101 nodes over NATS";

export const VIEW_GOALS: Readonly<Record<string, Goal>> = Object.fromEntries(
  [IN_MEMORY, OVER_NATS].flatMap((variant) => [
    [`${variant}, first whole view`, { of: "value", is: "<=", limit: 250 }],
    [`${variant}, more CPU while it is followed`, { of: "value", is: "<=", limit: 2 }],
    [`${variant}, a frame of top`, { of: "value", is: "<=", limit: 1 }],
    [`${variant}, a frame of top with a filter`, { of: "value", is: "<=", limit: 1 }],
  ]),
);

/** Measured once; with `operations` on a small tree, to see that it runs. */
export async function viewSubjects(operations: number | null): Promise<readonly Subject[]> {
  await using server = await startNatsServer();
  const extent = operations === null ? { width: 100, windowMs: 2_000 } : { width: 3, windowMs: 10 };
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
