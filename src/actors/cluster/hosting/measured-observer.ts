/** Passes what a shard reports to the node's `telemetry`, and on to the host's own `observer`. */
import type { NodeCore } from "../../../tree/node/core/core.js";
import type { Sample } from "../../../tree/node/options/activity.js";
import type { ShardObserver } from "../../shard/ports.js";

export function measuredObserver({ options, path }: NodeCore, name: string, observer: ShardObserver): ShardObserver {
  const { telemetry } = options;
  if (telemetry === null) return observer;
  const sample = (kind: Sample["kind"], detail: string, value: number): void =>
    telemetry.sample({ kind, name, path, detail, value });
  return {
    step(step) {
      sample("actorStep", step.source, 1);
      if (step.dueAtMs !== undefined) sample("actorTimer", "", Math.max(0, step.atMs - step.dueAtMs));
      return observer.step?.(step);
    },
    commit(commit) {
      sample("actorCommit", "", commit.durationMs);
      return observer.commit?.(commit);
    },
    count(what) {
      sample("actorEvent", what, 1);
      return observer.count?.(what);
    },
  };
}
