/** How a child's silence is judged: when it is overdue, and whether it is to be taken for suspect or dead. */
import { judge as judgeSilence, overdueAfterMs, type Verdict } from "../../../../machines/node/failure-detector.js";
import type { ChildLink } from "../children/child-link.js";
import type { NodeCore } from "../core/core.js";
import { runsHere } from "../core/thread-peers.js";

/** Its promise is over, or it has said much but not how it is: it is to be asked. */
export function isOverdue(link: ChildLink, nowMs: number, core: NodeCore): boolean {
  const { detector } = link;
  if (detector === null) return false;
  if (link.state === "opening" && !link.hasReported) return true;
  if (link.isLocal) return !runsHere(core, link.boot);
  return nowMs - detector.lastHeardMs >= overdueAfterMs(detector, core.options.failureDetector);
}

/** The child's own troubles widen our patience too. */
export function verdictOn(link: ChildLink, nowMs: number, core: NodeCore): Verdict {
  const { detector } = link;
  if (detector === null) return "alive";
  if (link.isLocal) return runsHere(core, link.boot) ? "alive" : verdictOnGone(link);
  const health = Math.max(core.localHealth, link.report?.localHealth ?? 0);
  return judgeSilence(detector, nowMs, core.options.failureDetector, health);
}

/** Its farewell may just be on its way. */
function verdictOnGone({ state }: ChildLink): Verdict {
  return state === "alive" ? "suspect" : "dead";
}
