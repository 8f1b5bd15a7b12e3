/** The transitions that need a supervised child, which the families of the generated paths lack. */
import { expect } from "vitest";
import type { InspectionEvent } from "xstate";
import { createNode, type StartContext } from "../../../../src/index.js";
import { PATIENCE_MS } from "../../../support/patience.js";
import type { Coverage } from "./drive.js";
import { EDGES } from "./model.js";
import { NODE, type Stage } from "./stage.js";

/** Holds two starts beyond the init timeout. Then one child becomes ready, or both fail. */
export async function driveSlowStarts(stage: Stage, coverage: Coverage, outcome: "DEGRADED" | "FAILED"): Promise<void> {
  const host = stage.host(NODE);
  const here = { transport: host.transport, clock: host.clock, random: host.random };
  const releases: (() => void)[] = [];
  const start = async ({ path }: StartContext) => {
    await new Promise<void>((resolve) => releases.push(resolve));
    if (outcome === "FAILED") throw new Error("no model");
    return createNode({ ...here, path });
  };
  const inspect = (event: InspectionEvent): void => {
    if (event.type !== "@xstate.microstep") return;
    const { _transitions: transitions } = event;
    for (const { source, guard } of transitions) {
      const edge = EDGES.find((each) => each.from === source.key && guard !== undefined && each.guard === guard);
      if (edge !== undefined) coverage.edges.add(edge.id);
    }
  };
  const children = ["a", "b"].map((id) => ({ id, start, startTimeoutMs: 2 * PATIENCE_MS }));
  const node = createNode({ ...here, path: "shop", children, inspect });
  const entered: string[] = [];
  node.on("state.changed", ({ state }) => entered.push(state));
  await node.start();
  await stage.until(() => node.actor.getSnapshot().context.isInitOverdue === true, PATIENCE_MS);
  for (const release of releases.slice(0, outcome === "FAILED" ? 2 : 1)) release();
  await stage.until(() => entered.length > 1, PATIENCE_MS);
  host.kill();
  expect(entered.slice(0, 2)).toEqual(["CONNECTING", outcome]);
}
