/** Tells operators that the root's wall clock has jumped, or is behind the times in its log. */
import type { ClockReports } from "../log/machine-alarms.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Node } from "../node-api/node.js";

export function clockReports(node: Node): ClockReports {
  const { path } = node;
  const logger = coreOf(node)?.log;
  return {
    jumped: (byMs) =>
      logger?.warn(
        { event: "clock.jumped", path, byMs },
        `the clock of ${path} was set ${byMs < 0 ? "back" : "forward"} by ${seconds(byMs)} s; schedules and runAt follow it`,
      ),
    behindLog: (byMs) =>
      logger?.warn(
        { event: "clock.behindLog", path, byMs },
        `the clock of ${path} is ${seconds(byMs)} s behind the latest time in its log: it is slow, or an earlier clock was ahead; schedules and runAt follow this clock`,
      ),
  };
}

function seconds(ms: number): number {
  return Math.round(Math.abs(ms) / 1_000);
}
