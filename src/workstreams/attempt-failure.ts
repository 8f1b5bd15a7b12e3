/** Reports a failed attempt at its worker, because the group stores only the error's message. */
import type { Briefing } from "../../machines/workstreams/requests.js";
import { toError } from "../base/mishaps.js";
import { recordTaskError } from "../tasks/tasks.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Line } from "./line.js";

interface FailedAttempt {
  readonly line: Line;
  readonly id: string;
  /** The token of the task that carries the attempt, and has its span. */
  readonly token: number;
  readonly briefing: Briefing;
}

export function reportFailure({ line: { node }, id, token, briefing }: FailedAttempt, thrown: unknown): void {
  const { name: group, attempt } = briefing;
  const err = toError(thrown);
  recordTaskError(node, token, err);
  coreOf(node)?.log.error(
    { event: "workstream.failed", path: node.path, group, stream: id, attempt, err },
    `attempt ${attempt} of stream ${id} in group ${group} failed: ${err.message}`,
  );
}
