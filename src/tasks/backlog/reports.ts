/** Tells operators of trouble with the backlog. */
import { textOf, toError } from "../../base/mishaps.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Node } from "../../node-api/node.js";
import { LogLimiter } from "../../coordination/host/log-limiter.js";
import type { FeederPort } from "./feeder.js";

export function backlogReports(node: Node): Pick<FeederPort, "failed" | "rejected" | "rebuilt"> {
  const { path } = node;
  const log = coreOf(node)?.log;
  const limiter = new LogLimiter(node.clock);
  const rejections = new LogLimiter(node.clock);
  return {
    failed: (error) => {
      if (limiter.admit() === null) return;
      const message = `the backlog cannot be used, so its tasks wait: ${textOf(error)}`;
      log?.warn({ event: "backlog.unavailable", path, err: toError(error) }, message);
    },
    rejected: ({ id, type, reason }) => {
      const suppressed = rejections.admit(id);
      if (suppressed === null) return;
      const fields = { event: "task.notAdmitted", path, task: id, type, suppressed };
      log?.warn(fields, `the committed task ${id} was rejected, and is dead: ${reason}`);
    },
    rebuilt: (rows) =>
      log?.warn(
        { event: "backlog.rebuilt", path, rows },
        `the backlog does not fit the log, because one of them was restored or lost alone; its ${rows} tasks are enqueued again`,
      ),
  };
}
